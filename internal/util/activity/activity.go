// Package activity defines what an account's journal says about trades that did not happen: requests
// that lapsed, and time without trading.
//
// Both are entries of a pseudo strategy, so copies, checkpoints and backups include them, and
// releases that do not know them keep them. The values are JSON, so fields can be added.
package activity

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/failshut/failshut/internal/util/commit"
	"github.com/failshut/failshut/market"
)

const (
	// Owner is the name of the pseudo strategy. It is not a valid name of a strategy.
	Owner = "/activity"
	// Kept is how many lapses, and how many outages, an account's state holds. Older ones remain only
	// in the records that wrote them.
	Kept = 256
	// NoOwner is the Reason of an Outage in which no node ran the account.
	NoOwner = "NO_OWNER"

	lapsePrefix  = commit.Node + "lapse/"
	outagePrefix = commit.Node + "outage/"
)

// Lapse is a request of a strategy that ended without its trade.
type Lapse struct {
	At         market.Timestamp  `json:"at"` // unique within an account
	Strategy   string            `json:"strategy"`
	Instrument market.Instrument `json:"instrument"`
	Side       market.Side       `json:"side,omitzero"`
	Qty        market.Qty        `json:"qty"` // what was not traded
	Reason     string            `json:"reason"`
	// Count is the number of lapses, with this Strategy and Reason, that the value stands for. The
	// other fields describe the last of them.
	Count uint64 `json:"count"`
}

// Outage is a period in which an account's gate was not OPEN, or no node ran the account. It includes
// time outside market hours. An outage that lasts is written again with a later To.
type Outage struct {
	From   market.Timestamp `json:"from"` // unique within an account
	To     market.Timestamp `json:"to"`
	Mode   string           `json:"mode"`   // of the gate
	Reason string           `json:"reason"` // the gate's strictest reason, or NoOwner
}

// Entry returns l as it is stored.
func (l Lapse) Entry() commit.Entry { return entryOf(lapsePrefix, l.At, l) }

// Entry returns o as it is stored.
func (o Outage) Entry() commit.Entry { return entryOf(outagePrefix, o.From, o) }

func entryOf(prefix string, at market.Timestamp, v any) commit.Entry {
	value, _ := json.Marshal(v) // without a value, the entry stores nothing
	return commit.Entry{Key: fmt.Sprint(prefix, int64(at)), Value: value}
}

// Read returns the lapses and outages among the entries of Owner, oldest first. It skips all else,
// including deletions and values that it cannot decode.
func Read(entries map[string][]byte) (lapses []Lapse, outages []Outage) {
	lapses = decodeAll[Lapse](entries, lapsePrefix)
	outages = decodeAll[Outage](entries, outagePrefix)
	slices.SortFunc(lapses, func(a, b Lapse) int { return cmp.Compare(a.At, b.At) })
	slices.SortFunc(outages, func(a, b Outage) int { return cmp.Compare(a.From, b.From) })
	return lapses, outages
}

func decodeAll[T any](entries map[string][]byte, prefix string) (all []T) {
	for key, value := range entries {
		var v T
		if strings.HasPrefix(key, prefix) && json.Unmarshal(value, &v) == nil {
			all = append(all, v)
		}
	}
	return all
}
