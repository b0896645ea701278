package fix_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/failshut/failshut/internal/wire/fix44/fix44test"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/orders/fix"
	"github.com/failshut/failshut/risk"
)

// FIX 4.2 and 4.4 require StopPx for OrdType 3 and 4, and Price for 2 and 4.
func TestOrderTypesMatchTheDictionaries(t *testing.T) {
	for want, n := range map[string]orders.New{
		"40=2 44=99 99= 18=6":  {Type: market.Limit, Price: 99 * dollar, PostOnly: true},
		"40=3 44= 99=98 18=":   {Type: market.Stop, StopPrice: 98 * dollar},
		"40=4 44=97 99=98 18=": {Type: market.Stop, StopPrice: 98 * dollar, Price: 97 * dollar},
	} {
		n.ID, n.Instrument, n.Side, n.TIF, n.Qty = "N", acme, market.Sell, market.GTC, unit
		r := orders.Replace{
			ID: "R", Orig: n.ID, Instrument: acme, Side: n.Side, TIF: n.TIF, Qty: n.Qty,
			Type: n.Type, Price: n.Price, StopPrice: n.StopPrice, PostOnly: n.PostOnly,
		}
		for _, version := range []string{"FIX.4.2", "FIX.4.4"} {
			for _, raw := range fix.EncodeOrderAndReplace(t, version, n, r) {
				m := fields([]byte(raw))
				if got := fmt.Sprintf("40=%s 44=%s 99=%s 18=%s", m["40"], m["44"], m["99"], m["18"]); got != want {
					t.Errorf("%s: got %s, want %s", strings.ReplaceAll(raw, "\x01", "|"), got, want)
				}
				if err := fix44test.Validate([]byte(raw)); err != nil {
					t.Error(err)
				}
			}
		}
	}
}

func TestOrderAtTheCloseNeedsFIX44(t *testing.T) {
	n := limit(order, market.Buy, unit, 99*dollar)
	n.TIF = market.AtClose
	for version, want := range map[string]error{"FIX.4.2": fix.ErrUnsupported, "FIX.4.4": fix.ErrLinkDown} {
		o := newOwner(t, "127.0.0.1:1", func(c *fix.Config) { c.Version = version })
		line, err := o.engine.Dial(orders.SessionCallbacks{NextIn: func(string) uint64 { return 1 }})
		if err != nil {
			t.Fatal(err)
		}
		err = line.Place(risk.Permit{}, n)
		if !errors.Is(err, want) || version == "FIX.4.2" && !strings.Contains(err.Error(), "no orders at the close") {
			t.Errorf("%s: error = %v, want %v", version, err, want)
		}
	}
}
