package venuecheck

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"github.com/failshut/failshut/cluster"
	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/internal/config/nodeplan"
	"github.com/failshut/failshut/internal/journal"
	"github.com/failshut/failshut/internal/ops/datadir"
	"github.com/failshut/failshut/internal/wire/fix44"
	"github.com/failshut/failshut/internal/wire/fixdialect"
	"github.com/failshut/failshut/internal/wire/fixsession"
	"github.com/failshut/failshut/market"
)

// fixNumbers is how many outbound sequence numbers a check reserves.
const fixNumbers = 256

const (
	placeRemedy    = "use --place on the account's home before its first start, or on a session that no cluster uses"
	sequenceRemedy = "agree on a reset with the venue, then start the node and run `failshut session reset`, " +
		"or set session.reset if the venue resets regularly"
)

// fixCheck checks one account at a venue of kind fix.
type fixCheck struct {
	steps
	conn *fixsession.Conn

	orderID, cancelID string // ClOrdIDs of the test order
	noDayOrders       bool
}

// checkFIX logs on with the account's settings, optionally places and cancels an order, and logs out.
//
// The venue counts these messages, so they take their sequence numbers from the node's journal. The
// lock on the data directory also keeps the check from ending a running node's session.
func (t target) checkFIX(ctx context.Context, f *config.File, e Expected, o Options) []Step {
	c := &fixCheck{steps: steps{account: t.account.Account}}
	c.warnOfWrongAccount(e, "")
	settings, err := nodeplan.LoadFIXSettings(t.venue, f.Node.Node.ID, filepath.Dir(f.Name))
	if !c.passed("credentials", err) {
		return c.list
	}
	if why := t.whyNoLogon(f.Node.Node.ID, e); why != "" {
		if o.Order != nil {
			c.add("order", Failed, "%s; %s", why, placeRemedy)
		} else {
			c.add("connection", Skipped, "%s", why)
		}
		return c.list
	}
	c.conn = &fixsession.Conn{Settings: settings.Settings, Now: time.Now}
	c.conn.Settings.Addr, c.conn.Settings.Sender, c.conn.Settings.Target = t.account.Addr, t.account.Sender, t.account.Target
	lock, err := lockData(f.Node, o.Data)
	if !c.passed("data directory", err) {
		return c.list
	}
	defer func() { _ = lock.Release() }() // nothing was written through it
	var seq uint64
	var epoch uint32
	resets, numeric := t.venue.Session.Reset.OnLogon, t.venue.Session.IDFormat == "number"
	if !resets || numeric {
		if seq, epoch, err = takeNumbers(f.Node, o.Data); !c.passed("data directory", err) {
			return c.list
		}
	}
	if resets {
		seq = 0
	}
	// At most 13 characters with the cancel's suffix, which is shorter than a node's IDs.
	c.orderID = "chk" + strconv.FormatInt(time.Now().UnixMilli(), 36)
	c.cancelID = c.orderID + "c"
	if numeric {
		c.orderID, c.cancelID = fixdialect.ForeignNumber(epoch, 1), fixdialect.ForeignNumber(epoch, 2)
		c.conn.Settings.Dialect.IDFormat = "" // they are sent as they are
	}
	tifs := t.venue.Traits().TIFs
	c.noDayOrders = len(tifs) > 0 && !slices.Contains(tifs, market.Day)
	if !c.logon(ctx, seq) {
		return c.list
	}
	defer c.conn.Logout()
	if o.Order != nil && ctx.Err() == nil {
		c.placeAndCancel(*o.Order, contractsAt(f.Node, t.venue.Name))
	}
	return c.list
}

func lockData(n *config.Node, dir string) (*datadir.Lock, error) {
	if !cluster.HasIdentity(dir) {
		return nil, fmt.Errorf("a FIX logon takes its sequence numbers from %s; run `failshut cluster init` first", dir)
	}
	lock, err := datadir.Acquire(dir, n.Node.ID, time.Now())
	if errors.Is(err, datadir.ErrLocked) {
		return nil, fmt.Errorf("%w; stop the node first, because a second logon could end its session", err)
	}
	return lock, err
}

// takeNumbers reserves outbound sequence numbers as a starting node does, and returns the first
// with the journal's new epoch.
func takeNumbers(n *config.Node, dir string) (first uint64, epoch uint32, err error) {
	plan := nodeplan.Plan{Node: n.Node.ID, Group: n.Journal.Group, Journal: n.Journal}
	dir = filepath.Join(dir, "journal")
	if _, err := journal.SeedEpoch(journal.OS(), dir, rand.Uint64()); err != nil { //nolint:gosec // order IDs are no secret
		return 0, 0, err
	}
	log, _, err := journal.Open(journal.OS(), dir, plan.JournalOptions())
	if log == nil {
		return 0, 0, err
	}
	first, epoch = log.Numbers()+1, log.Epoch()
	return first, epoch, errors.Join(err, log.SetAside(first+fixNumbers), log.Close())
}

// logon checks the connection, the credentials and the clock. It reports whether the session is up.
func (c *fixCheck) logon(ctx context.Context, seq uint64) bool {
	reply, err := c.conn.Logon(ctx, seq)
	arrived := time.Now()
	if err != nil && !errors.Is(err, fixsession.ErrLogon) {
		return c.passed("connection", err)
	}
	if s := c.conn.Settings; s.TLS != nil {
		c.add("connection", OK, "%s, %s with TLS", s.Addr, s.Version)
	} else {
		c.add("connection", OK, "%s, %s without TLS", s.Addr, s.Version)
	}
	if errors.Is(err, fixsession.ErrSequence) {
		c.add("sequence numbers", Failed, "%v; %s", err, sequenceRemedy)
		return false
	}
	if !c.passed("credentials", err) {
		return false
	}
	c.add("credentials", OK, "logged on")
	sent, err := time.Parse("20060102-15:04:05", fix44.Get(reply, fix44.SendingTime))
	if err != nil {
		c.add("clock", Warning, "the venue's Logon has no valid SendingTime")
		return true
	}
	result, advice, offset := OK, "", sent.Sub(arrived)
	if offset.Abs() > 2*largeOffset { // SendingTime may have whole seconds only
		result, advice = Warning, "; brokers reject messages from a clock that is far off, so check the machine's time synchronisation"
	}
	c.add("clock", result, "the venue's clock differs from ours by about %v%s", offset.Round(time.Millisecond), advice)
	return true
}
