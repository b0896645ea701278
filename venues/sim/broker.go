package sim

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/failshut/failshut/market"
)

// Broker selects quirks of real brokers for the simulated exchange to imitate, so that clients can
// be tested against them. The zero value selects none. IDs in the exchange's audit log stay unique,
// even if a quirk reuses the IDs sent to clients.
type Broker struct {
	// Day starts a new trading day at every multiple of this duration since the Unix epoch, so 24h
	// means midnight UTC. If Day is 0, a trading day starts only on a [NewDay] operation or a
	// restart.
	Day                time.Duration
	DailyExecIDs       bool          // ExecIDs restart each day
	DailyOrderIDs      bool          // OrderIDs restart each day, skipping those of open orders
	DailySequenceReset bool          // a day change drops all links and restarts sequence numbers
	ResetRequired      bool          // a logon must ask for a sequence reset
	ForgetFinished     bool          // a request about a finished order is answered "unknown order"
	NoPositionReports  bool          // position requests are rejected as unsupported
	PendingNew         time.Duration // how long a new order is reported as pending, with no OrderID
	UnreadableEvery    int           // every nth fill report cannot be parsed; 0 means none
}

func (b Broker) validate() error {
	switch {
	case b.Day != 0 && b.Day < time.Second:
		return fmt.Errorf("broker: day = %v, want 0 or at least 1s as the length of a simulated trading day", b.Day)
	case b.PendingNew < 0:
		return fmt.Errorf("broker: pending_new = %v, want 0 or more as the time that an order stays in PendingNew", b.PendingNew)
	case b.UnreadableEvery < 0:
		return fmt.Errorf("broker: unreadable_every = %d, want 0 or more (every Nth report is sent malformed)", b.UnreadableEvery)
	}
	return nil
}

// noOrderID is the OrderID of an order that is unknown or still pending.
const noOrderID = "NONE"

// scheduleDay sets the timer for the next day change.
func (e *Engine) scheduleDay() {
	if day := market.Timestamp(e.cfg.Broker.Day); day > 0 {
		e.timers.add(e.now-e.now%day+day, func() {
			e.newDay()
			e.scheduleDay()
		})
	}
}

// restartNumbering restarts the IDs and sequence numbers that last for one day.
func (h *exchangeState) restartNumbering() {
	b := h.cfg.Broker
	if b.DailySequenceReset {
		for _, s := range h.sessions {
			if s.resetDue = s.logons > 0; s.up {
				h.close(s, "disconnect", "end of day", Cut{"end of day"})
			}
		}
	}
	if b.DailyExecIDs || b.DailyOrderIDs {
		h.days++
		run, _, _ := strings.Cut(h.prefix, "-")
		h.prefix, h.execs, h.dayOrders = fmt.Sprintf("%s-%d-", run, h.days), 0, 0
	}
}

// assignOrderID gives a new order its ledger ID, which ends in its daily ID.
func (h *exchangeState) assignOrderID(o *order) {
	if !h.cfg.Broker.DailyOrderIDs || o.account.session == nil {
		o.oid = h.slabs.id(&h.slabs.orderID, h.prefix, "", o.ref)
		return
	}
	for {
		h.dayOrders++
		id := "O" + strconv.FormatUint(h.dayOrders, 10)
		if earlier := h.byOID.Get(id); earlier == nil || !earlier.status.Open() {
			o.oid = h.prefix + id
			h.byOID.Set(id, o)
			return
		}
	}
}

// dailyID strips the run and the day from a ledger ID.
func dailyID(id string) string { return id[strings.LastIndexByte(id, '-')+1:] }

// acknowledge sends the first report of a new order. With Broker.PendingNew the order works at
// once, but is reported as pending until that time has passed or something happens to it.
func (h *exchangeState) acknowledge(o *order) {
	if h.cfg.Broker.PendingNew == 0 || o.account.session == nil {
		h.report(o, ExecNew, nil)
		return
	}
	h.report(o, ExecPendingNew, nil)
	h.after(h.cfg.Broker.PendingNew, func() {
		if o.pending && o.status.Open() {
			h.report(o, ExecNew, nil)
		}
	})
}

func (b *Broker) rewritesReports() bool {
	return b.DailyOrderIDs || b.DailyExecIDs || b.UnreadableEvery != 0
}

// asSent returns a reply as the client of s receives it.
func (h *exchangeState) asSent(s *session, body Body) Body {
	b := &h.cfg.Broker
	if !b.rewritesReports() {
		return body
	}
	switch r := body.(type) {
	case Report:
		if b.DailyOrderIDs {
			r.OrderID = dailyID(r.OrderID)
		}
		if b.DailyExecIDs {
			r.ExecID, r.ExecRef = dailyID(r.ExecID), dailyID(r.ExecRef)
		}
		if b.UnreadableEvery > 0 && r.Type == ExecTrade {
			s.fills++
			r.Unreadable = s.fills%b.UnreadableEvery == 0
		}
		return r
	case CancelReject:
		if b.DailyOrderIDs {
			r.OrderID = dailyID(r.OrderID)
		}
		return r
	}
	return body
}
