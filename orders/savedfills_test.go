package orders

import (
	"testing"
	"time"

	"github.com/failshut/failshut/internal/util/stoplevels"
	"github.com/failshut/failshut/market"
)

type willingVenue struct{}

func (willingVenue) requestStatus(New) bool { return true }

// The new owner has seen only the report of the cancel, and not the fills that it counts.
func TestCancelReportOfABidGivesItsFills(t *testing.T) {
	m, acme := NewMachine(Options{SessionOpen: true}), market.MustListed("SIM", "ACME")
	m.Step(0, Report{
		ID: "bid", OrderID: "V1", ExecID: "E1", Type: ExecCanceled, Status: StatusCanceled, Instrument: acme, Side: market.Buy, Qty: 60, Cum: 40,
	})
	f := newSavedFills(&managerState{machine: m}, willingVenue{})
	if cum, state := f.status("bid", acme, market.Buy); cum != 40 || state != statusFound {
		t.Errorf("status = %d in state %d, want 40, found", cum, state)
	}
}

// A stop for 100 is missing, a bid for 60 was open, and the position is unchanged.
func TestWhatABidHasBoughtWasAlsoSold(t *testing.T) {
	bid := stoplevels.Order{ID: "bid", Side: market.Buy, Open: 60, Cum: 5}
	for name, c := range map[string]struct {
		listed []stoplevels.Order
		answer Answer
		want   market.Qty
	}{
		"unfilled":            {[]stoplevels.Order{bid}, Found(Report{ID: "bid", Status: StatusCanceled, Cum: 5}), 0},
		"filled in part":      {[]stoplevels.Order{bid}, Found(Report{ID: "bid", Status: StatusCanceled, Cum: 25}), 20},
		"named by its cancel": {[]stoplevels.Order{bid}, Found(Report{ID: "cancel", Orig: "bid", Status: StatusCanceled, Cum: 25}), 20},
		"forgotten":           {[]stoplevels.Order{bid}, NotFound("bid"), 60},
		"record of version 1": {nil, Answer{}, 60},
	} {
		f := newSavedFills(&managerState{machine: NewMachine(Options{}), deps: Deps{AnswerAfter: time.Second}}, willingVenue{})
		saved := stoplevels.State{Levels: []stoplevels.Level{{Side: market.Sell, Qty: 100, Net: 100, Adding: 60}}, Orders: c.listed}
		net := map[market.Instrument]market.Qty{{}: 100}
		if _, known := f.deduct(saved, net); known != (c.listed == nil) {
			t.Errorf("%s: known is %t before the answer", name, known)
		}
		f.onAnswer(c.answer)
		if sold, known := f.deduct(saved, net); !known || sold[exitKey{side: market.Sell}] != c.want {
			t.Errorf("%s: sold %v (known: %t), want %d", name, sold, known, c.want)
		}
	}
}
