package redeploy

import (
	"bytes"
	"encoding/json"
	"sync/atomic"

	"github.com/failshut/failshut/internal/util/commit"
	"github.com/failshut/failshut/internal/util/holdings"
	"github.com/failshut/failshut/orders"
)

// KeeperConfig configures a Keeper.
type KeeperConfig struct {
	Deployment Deployment
	// Compared, if not nil, receives each comparison on the order manager's goroutine. It must not
	// block.
	Compared func(Plan)
	// Others, if not nil, returns Deployment.Others for each comparison. It must not block.
	Others func() Others
	// TakenOver, if not nil, reports whether the account has been restored, or taken over without a copy.
	// It must not block.
	TakenOver func() bool
}

// Keeper compares an account with the node's deployment, and journals the next manifest. It does
// that whenever an order manager opens the account, before the first logon, and after each Refresh.
// It is safe for concurrent use.
type Keeper struct {
	// Queue belongs in the order manager's Deps.Commits.
	Queue *commit.Queue

	cfg  KeeperConfig
	last atomic.Pointer[comparison]
}

type comparison struct {
	held Held
	plan Plan
	next []byte // the encoded manifest that follows from it
	// first is what a new account held when it opened, or nil. The gains of its strategies count from
	// then, until the journal has a manifest and a comparison has had current Others.
	first *Held
	stale bool // see Others.provisional
}

// Refresh is the message that makes an order manager call its Keeper with the current positions.
var Refresh orders.Message = orders.Flush{Strategy: owner}

// NewKeeper returns the Keeper of one account.
func NewKeeper(cfg KeeperConfig) *Keeper {
	k := &Keeper{cfg: cfg}
	k.Queue = &commit.Queue{Strategy: owner, Holdings: k.compare}
	return k
}

func (k *Keeper) compare(a holdings.Account) {
	h := HeldIn(a)
	h.HasTraded = h.HasTraded || k.cfg.TakenOver != nil && k.cfg.TakenOver()
	d := k.cfg.Deployment
	if k.cfg.Others != nil {
		d.Others = k.cfg.Others()
	}
	if last := k.last.Load(); last != nil && (last.stale || h.Manifest == nil) {
		d.first = last.first
	}
	if d.first == nil && h.Manifest == nil {
		d.first = &h
	}
	p := Compare([]Held{h}, d)
	stored, _ := json.Marshal(h.Manifest)
	next, err := json.Marshal(nextManifest(h, d, p))
	if before := k.last.Swap(&comparison{h, p, next, d.first, d.Others.provisional()}); before != nil && !bytes.Equal(before.next, next) {
		k.Queue.Clear(nil) // the waiting manifest is outdated
	}
	if err == nil && !bytes.Equal(next, stored) && k.Queue.Len() == 0 {
		k.Queue.Push(&commit.Batch{Changes: []commit.Entry{{Key: manifestKey, Value: next}}})
	}
	if k.cfg.Compared != nil {
		k.cfg.Compared(p)
	}
}

// Unverified reports whether the account needs a Refresh once Others is current. k may be nil.
func (k *Keeper) Unverified() bool {
	if k == nil {
		return false
	}
	last := k.last.Load()
	return last != nil && last.stale
}

// Held returns what the account held at the latest comparison, or false before the first. k may be
// nil.
func (k *Keeper) Held() (Held, bool) {
	if k == nil || k.last.Load() == nil {
		return Held{}, false
	}
	return k.last.Load().held, true
}

// Plan returns the latest comparison, which is empty before the first. k may be nil.
func (k *Keeper) Plan() Plan {
	if k == nil || k.last.Load() == nil {
		return Plan{}
	}
	return k.last.Load().plan
}
