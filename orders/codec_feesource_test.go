package orders

import (
	"maps"
	"testing"

	"github.com/failshut/failshut/internal/journal"
	"github.com/failshut/failshut/market"
)

func TestJournalShowsWhetherTheVenueStatedAFee(t *testing.T) {
	m := &Manager{}
	m.deps.Fees = market.Fees{Taker: market.Percent}
	m.deps.Contract = func(market.Instrument) (market.Contract, bool) {
		return market.Contract{Currency: "USD", Multiplier: market.One}, true
	}
	for name, tt := range map[string]struct {
		report Report
		want   bool
	}{
		"an amount":        {Report{Time: 1, HasFee: true}, true},
		"a rate":           {Report{Time: 1, HasFee: true, FeeRate: market.Percent}, true},
		"no fee":           {Report{Time: 1}, false},
		"another currency": {Report{Time: 1, HasFee: true, FeeCurrency: "BNB"}, false},
		"no commission":    {Report{Time: 1, HasFee: true, NoCommission: true}, false},
		"an older format":  {Report{HasFee: true}, false},
	} {
		r := tt.report
		r.Type, r.Side, r.LastQty, r.LastPx = ExecTrade, market.Buy, market.Unit, 100e9
		m.settleFee(&r)
		kind, body, err := encode(nil, "A1", 0, r)
		if err != nil {
			t.Fatal(err)
		}
		_, _, in, err := decode(journal.Record{Kind: kind, Version: versionOf(r), Body: body})
		if err != nil {
			t.Fatal(err)
		}
		if read := in.(Report); read.statesFee() != tt.want || r.statesFee() != tt.want {
			t.Errorf("%s: stated is %t, and %t after a replay; want %t", name, r.statesFee(), read.statesFee(), tt.want)
		}
	}
}

func TestFeeSourceSurvivesCheckpointsAndPages(t *testing.T) {
	f, _ := newHistoryFirm(t)
	m := NewMachine(Options{Account: "A1", SessionOpen: true})
	for _, estimated := range []bool{false, true, false} {
		create, fill := f.trade(1, 100)
		fill.Time = 1
		fill.feeEstimated = estimated
		for _, in := range []Input{create, HandOver{ID: create.ID}, fill} {
			m.Step(0, in)
		}
	}
	for _, form := range []string{"checkpoint", "page"} {
		loaded, err := m.Checkpointed()
		f.must(err)
		got := map[uint64]bool{}
		for o := range loaded.each(hasExecutions) {
			got[o.execs[0].nth] = o.execs[0].feeStated
		}
		if !maps.Equal(got, map[uint64]bool{1: true, 2: false, 3: true}) || (form == "page") != (m.Packed() > 0) {
			t.Errorf("%s with %d packed orders: stated fees %v, want the first and the third", form, m.Packed(), got)
		}
		m.Pack()
	}
}
