package strategy

import (
	"testing"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
)

func TestFillHasTheKindFeeAndTimeOfItsEvent(t *testing.T) {
	for kind, want := range map[orders.EventKind]FillKind{
		orders.EventFill: Filled, orders.EventBusted: Busted, orders.EventCorrected: Corrected,
	} {
		e := orders.Event{Kind: kind, Fee: market.NotionalFromWords(0, 5), Time: 7}
		if f := fillOf(&e); f.Kind != want || f.Fee != e.Fee || f.Time != e.Time {
			t.Errorf("%s gives %+v", kind, f)
		}
	}
}
