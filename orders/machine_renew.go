package orders

import (
	"math"
	"strings"

	"github.com/failshut/failshut/market"
)

// A repeated request renews its idempotency key: the key's order is retained as if it had closed
// that day. Only the first repeat of a day needs a record.

// renewalPrefix begins the ID in the Timeout record of a renewal, and the order's ID follows. No
// request has such an ID, so older releases ignore the record.
const renewalPrefix = "+"

// renewedToday is order.over from a renewal until the next day begins. Unlike 0, it still shows
// that the order closed on an earlier day.
const renewedToday = math.MaxInt64

// renewKey takes a repeat of one of the keys of o.
func (m *Manager) renewKey(o *order) {
	if o.over != 0 && o.over != renewedToday {
		m.record(Timeout{ID: renewalPrefix + o.ID}) // if that fails, the next repeat tries again
	}
}

// renew applies a Timeout record with the given ID, if that is a renewal.
func (m *Machine) renew(id market.ClOrdID) {
	of, renews := strings.CutPrefix(string(id), renewalPrefix)
	if !renews {
		return
	}
	if o := m.byID(market.ClOrdID(of)); o != nil && o.over != 0 {
		o.over = renewedToday
	}
}
