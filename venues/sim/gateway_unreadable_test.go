package sim_test

import (
	"slices"
	"testing"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/venues/sim"
)

// corruptingPort applies corrupt to every fill on its way to the client.
type corruptingPort struct {
	sim.Port
	corrupt func(*sim.Report)
}

func (p corruptingPort) Logon(s sim.Session) error {
	send := s.Send
	s.Send = func(r sim.Reply) {
		if b, ok := r.Body.(sim.Report); ok && b.Type == sim.ExecTrade {
			p.corrupt(&b)
			r.Body = b
		}
		send(r)
	}
	return p.Port.Logon(s)
}

func TestGatewayRequestsReconciliationForUntranslatableReport(t *testing.T) {
	garbled := func(id market.ClOrdID, orderID string) func(orders.Inbound) bool {
		return func(in orders.Inbound) bool { return in == orders.Garbled(id).About(id, orderID) }
	}
	missed := func(in orders.Inbound) bool { _, ok := in.(orders.Missed); return ok }
	for name, tt := range map[string]struct {
		corrupt func(*sim.Report)
		want    func(orders.Inbound) bool
	}{
		"no symbol":       {func(r *sim.Report) { r.Symbol = "" }, garbled("a", "O1")},
		"invalid symbol":  {func(r *sim.Report) { r.Symbol = "A*" }, garbled("a", "O1")},
		"invalid status":  {func(r *sim.Report) { r.Status = 0 }, garbled("a", "O1")},
		"invalid type":    {func(r *sim.Report) { r.Type = 0 }, garbled("a", "O1")},
		"only a ClOrdID":  {func(r *sim.Report) { r.Symbol, r.OrderID = "", "NONE" }, garbled("a", "")},
		"only an OrderID": {func(r *sim.Report) { r.Symbol, r.ClOrdID = "", "" }, garbled("", "O1")},
		"no ID":           {func(r *sim.Report) { r.Symbol, r.ClOrdID, r.OrderID = "", "", "NONE" }, missed},
	} {
		t.Run(name, func(t *testing.T) {
			e := enter(t, func(c *sim.GatewayConfig) {
				c.Port = corruptingPort{c.Port, func(r *sim.Report) { r.OrderID = "O1"; tt.corrupt(r) }}
			})
			e.must(e.g.Connect()) // resends the fill of order a
			if !slices.ContainsFunc(e.heard, tt.want) {
				t.Errorf("no reconciliation was requested; the gateway delivered %q", e.said())
			}
		})
	}
}
