package snapshots

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/failshut/failshut/internal/util/commit"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
)

// Keys of the node's own entries for a strategy.
const (
	StampKey      = commit.Node + "identity"  // a stamp
	ElsewhereKey  = commit.Node + "elsewhere" // an account; these entries lack the latest state
	suspensionKey = commit.Node + "suspended" // a time and a reason, until the ledger has the kill switch
)

// Further reasons why state is unusable. Like those for files, they are metric label values.
var (
	errBehind     = errors.New("behind")
	errRefused    = errors.New("refused")
	errRepaired   = errors.New("repaired")
	errUnrecorded = errors.New("unrecorded order")
	errOverflow   = errors.New("missed events")
	errUnreadable = errors.New("unreadable")
	errOutdated   = errors.New("outdated")
	errBarLength  = errors.New("bar length")
	errElsewhere  = errors.New("other account")
	errRemoved    = errors.New("behind") // it shares the label of errBehind
)

var recoverableLosses = []error{errIdentityMismatch, errBarLength, errRefused, errUnreadable}

// deliberateLosses follow from a change that an operator has made, and that its plan names. Any other
// loss is an accident, which suspends even a flat strategy.
var deliberateLosses = []error{errIdentityMismatch, errBarLength, errElsewhere, errOutdated, errRemoved}

// MissedWhileRemoved is the only byte of the entry commit.Behind if a removed strategy has missed a fill.
const MissedWhileRemoved = 2

var explanations = map[error]string{
	errCorrupt:          "the saved state is damaged",
	errIdentityMismatch: "the saved state is from other parameters, another StateVersion or another executable",
	errBarLength:        "the saved state is from another bar length",
	errSuperseded:       "the account was restored from a backup or taken over without a current copy",
	errBehind:           "the state was too large to save with the latest orders, or missed fills while removed",
	errRemoved:          "it has missed fills while removed",
	errElsewhere:        "the latest state was saved with another first account",
	errRefused:          "Restore rejected the saved state",
	errRepaired:         "the journal was repaired",
	errUnrecorded:       "the venue has an order that was sent after the state was last saved",
	errOverflow:         "the strategy has missed more order events than the journal keeps",
	errUnreadable:       "the snapshot file could not be read",
	errOutdated:         "the account has run without saving the strategy's state",
}

// stamp describes the run that wrote a strategy's entries. It is stored in the format of a snapshot file.
// Earlier releases write only the three times of its body, and ignore the rest.
type stamp struct {
	Identity
	repaired market.Timestamp // the latest journal repair before that run
	changed  market.Timestamp // targets from before this time may only reduce
	ended    market.Timestamp // targets from before this time may have traded
}

func (s stamp) encode() []byte {
	body := binary.BigEndian.AppendUint64(nil, uint64(s.repaired))
	body = binary.BigEndian.AppendUint64(body, uint64(s.changed))
	body = binary.BigEndian.AppendUint64(body, uint64(s.ended))
	body = binary.BigEndian.AppendUint64(body, uint64(s.bars))
	return encodeSnapshot(s.Identity, append(body, s.fields...))
}

func decodeStamp(b []byte) (stamp, error) {
	id, body, err := parseSnapshot(b)
	if err != nil || len(body) < 24 {
		return stamp{}, errCorrupt
	}
	at := func(offset int) market.Timestamp { return market.Timestamp(binary.BigEndian.Uint64(body[offset:])) }
	if len(body) >= 32 {
		id.bars = time.Duration(at(24))
		id.fields = string(body[32:])
	}
	return stamp{id, at(0), at(8), at(16)}, nil
}

// Facts is what the node knows of a strategy's accounts at a start.
type Facts struct {
	Loss         commit.Loss
	Repaired     market.Timestamp // the latest journal repair, or 0
	LacksRecords bool             // an operator has yet to confirm the positions
	FailedOver   bool             // no operator has chosen this node, and so its build and its file
	FromBackup   bool             // commit.LostTakeover stands for the restore of a cluster
	// OrderedAfter, if not nil, reports whether the strategy placed an order after a time in Unix nanoseconds.
	OrderedAfter func(int64) bool
	// Tradable, if not nil, reports whether an order could close qty, which has traded at price.
	Tradable func(i market.Instrument, qty market.Qty, price market.Price) bool
}

// fileTimeSlack allows for coarse file times, and for an order that was queued at a clean stop.
const fileTimeSlack = int64(time.Second)

// imports reports whether a snapshot file, if there is one, is newer than the entries.
func (f Facts) imports(stored commit.Entries) bool {
	return stored.Get(StampKey) == nil || f.Loss&commit.Outdated != 0
}

// verdict says what a run starts from.
type verdict struct {
	stamp
	state []byte // the entry commit.State, or nil
	lost  error  // why earlier state, if the strategy has any, is unusable
	aside []byte // that state as a snapshot file, or nil

	otherParams bool
	dropsAll    bool // another run may have acted on the same targets, timers and bars
	fromBackup  bool // the state and its timers are kept, but may lack later trades
}

// backupState is the reason why a strategy with such a state is suspended.
const backupState = "its state is that of the cluster's backup, and lacks what it did afterwards"

// judge decides on the stored entries of a strategy that starts as id.
func judge(id Identity, stored commit.Entries, f Facts, local localState) verdict {
	old, damage := decodeStamp(stored.Get(StampKey))
	v := verdict{stamp: stamp{id, max(old.repaired, f.Repaired), old.changed, old.ended}, state: stored.Get(commit.State)}
	v.otherParams = damage == nil && old.params != id.params
	fromBackup := f.FromBackup && f.Loss == commit.LostTakeover && v.state != nil
	v.dropsAll = f.Loss&commit.Outdated != 0 || fromBackup
	switch imports := f.imports(stored); {
	case f.Loss&commit.LostTakeover != 0 && !fromBackup:
		v.lost, v.dropsAll = errSuperseded, true
	case f.Repaired > old.repaired && (damage == nil || f.LacksRecords):
		v.lost, v.dropsAll = errRepaired, true
	case f.Loss&commit.LostOrder != 0:
		v.lost = errUnrecorded
	case imports && local.unreadable:
		v.lost = errUnreadable
	case imports && local.file != nil && local.writtenAt != 0 && f.OrderedAfter != nil && f.OrderedAfter(local.writtenAt+fileTimeSlack):
		v.lost = errUnrecorded // the node that wrote it was killed
	case imports && local.file != nil:
		var body []byte
		body, v.lost = decodeSnapshot(id, local.file)
		v.state = append([]byte{0}, body...)
	case stored.Get(ElsewhereKey) != nil:
		v.lost = errElsewhere
	case bytes.Equal(stored.Get(commit.Behind), []byte{MissedWhileRemoved}):
		v.lost = errRemoved
	case stored.Get(commit.Behind) != nil:
		v.lost = errBehind
	case v.state == nil:
	case imports:
		v.lost = errOutdated
	case f.Loss&commit.LostEvents != 0:
		v.lost = errOverflow
	case damage != nil:
		v.lost = damage
	default:
		old.takeovers = id.takeovers // Loss reports them, and this text also changes with the config
		v.lost = cmp.Or(id.accepts(id.asStored(old.Identity, v.state)), id.acceptsBars(old.Identity, stored))
	}
	if v.lost == nil && v.state != nil && bytes.Equal(v.state, local.refused) {
		v.lost = errRefused
	}
	if v.lost == nil {
		v.fromBackup = fromBackup
		return v
	}
	if f.imports(stored) && local.file != nil {
		v.aside = local.file
	} else if v.state != nil {
		v.aside = encodeSnapshot(old.Identity, v.state[1:])
	}
	v.state = nil
	return v
}

// JudgeTargets reports whether a run without the strategy's state may continue the stored targets and
// waiting orders. Those from before voidUntil may have traded.
func JudgeTargets(stored commit.Entries, f Facts) (usable bool, voidUntil market.Timestamp) {
	v := judge(Identity{}, stored, f, localState{})
	if f.Loss&commit.LostOrder != 0 {
		v.ended = math.MaxInt64
	}
	return !v.dropsAll, v.ended
}

// acceptsBars returns errBarLength if the state has counted bars of another length. If the stamp
// lacks that length, the stored bars tell.
func (id Identity) acceptsBars(old Identity, stored commit.Entries) error {
	differs := old.bars != id.bars
	if old.bars == 0 {
		own := stored.Under(commit.BarLogs + id.bars.String() + "/")
		differs = len(own) == 0 && len(stored.Under(commit.BarLogs)) > 0
	}
	if differs && id.bars != 0 {
		return errBarLength
	}
	return nil
}

// isAccident reports whether the state is lost without an operator's decision.
func (v *verdict) isAccident(f Facts) bool {
	return v.lost != nil && (f.FailedOver || !slices.Contains(deliberateLosses, v.lost))
}

// recoverable reports whether a start with other parameters or another build could use the lost state.
func (v *verdict) recoverable() bool {
	return !v.dropsAll && slices.ContainsFunc(recoverableLosses, func(err error) bool { return errors.Is(v.lost, err) })
}

// recovers reports whether the run has the state whose loss caused the suspensions.
func (v *verdict) recovers(suspensions []risk.Latch) bool {
	for _, l := range suspensions {
		recoverable := slices.ContainsFunc(recoverableLosses, func(err error) bool { return strings.Contains(l.Reason, explanations[err]) })
		if v.changed >= l.At || !recoverable && !strings.Contains(l.Reason, backupState) {
			return false
		}
	}
	return v.state != nil && len(suspensions) > 0
}

// changesTo returns what the verdict changes in the stored entries. A nil value deletes its key.
func (v *verdict) changesTo(stored commit.Entries) map[string][]byte {
	changes := map[string][]byte{}
	for _, e := range stored {
		kept := strings.HasPrefix(e.Key, commit.Node) || commit.IsSpentKey(e.Key) ||
			v.fromBackup && strings.HasPrefix(e.Key, commit.Timers)
		if v.dropsAll && !kept {
			changes[e.Key] = nil
		}
	}
	own := map[string][]byte{commit.State: v.state, commit.Behind: nil, ElsewhereKey: nil, StampKey: v.encode()}
	for key, value := range own {
		changes[key] = value
		if bytes.Equal(stored.Get(key), value) {
			delete(changes, key)
		}
	}
	return changes
}
