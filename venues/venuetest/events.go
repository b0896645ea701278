package venuetest

import (
	"context"
	"time"

	"github.com/failshut/failshut/market"
)

// EventKind says what an Event reports.
type EventKind uint8

// Kinds of events.
const (
	Accepted  EventKind = iota + 1 // a new order
	Traded                         // a fill
	Cancelled                      // a requested cancel
	Expired                        // an order ended by its time in force or by self-trade prevention
	Deposited                      // a deposit or withdrawal
)

// Event is a change of the account, for a mock to send on its event stream.
type Event struct {
	Kind     EventKind
	Serial   int64           // unique, and increasing
	Time     time.Time       // on the venue's clock
	Order    Order           // the order after the event, unless Kind is Deposited
	Fill     Fill            // set if Kind is Traded
	Asset    string          // set if Kind is Deposited
	Amount   market.Notional // set if Kind is Deposited
	Balances []Balance       // after the event; must not be modified

	// Unrecognized tells the mock to replace the event's type and the order's status with values
	// that the venue has not documented. See the fault GarbleEvent.
	Unrecognized bool
}

// subscriberQueue is how many events a subscriber may fall behind before its stream ends.
const subscriberQueue = 2048

// Subscribe returns the account's events from now on, without a replay. The channel is closed when
// ctx ends, on Disconnect, or if the subscriber falls 2,048 events behind. The mock must then close
// its client's connection.
func (x *Exchange) Subscribe(ctx context.Context) <-chan Event {
	x.mu.Lock()
	defer x.mu.Unlock()
	events := make(chan Event, subscriberQueue)
	x.subscribers[events] = context.AfterFunc(ctx, func() {
		x.mu.Lock()
		defer x.mu.Unlock()
		x.unsubscribe(events)
	})
	return events
}

func (x *Exchange) unsubscribe(events chan Event) {
	if stop, ok := x.subscribers[events]; ok {
		stop()
		delete(x.subscribers, events)
		close(events)
	}
}

// publish records the balances after a change and sends its event.
func (x *Exchange) publish(e Event) {
	e.Serial, e.Time, e.Balances = x.nextSerial(), x.now(), x.currentBalances()
	x.balances.add(e.Balances)
	for _, e := range x.distort(e) {
		for events := range x.subscribers {
			select {
			case events <- e:
			default:
				x.unsubscribe(events)
			}
		}
	}
}
