package alpacatest_test

import (
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/failshut/failshut/venues/alpaca/alpacatest"
	"github.com/failshut/failshut/venues/venuetest"
)

// expect sends a market order for 10 ACME, and checks the status and a part of the answer.
func (a *account) expect(id, side string, status int, text string) {
	a.t.Helper()
	body := fmt.Sprintf(`{"symbol":"ACME","client_order_id":%q,"side":%q,"qty":"10","type":"market","time_in_force":"day"}`, id, side)
	if w := request(a.Mock, http.MethodPost, "/v2/orders", body); w.Code != status || !strings.Contains(w.Body.String(), text) {
		a.t.Fatalf("%s %s: status %d, %s; want %d with %q", side, id, w.Code, w.Body, status, text)
	}
}

func TestHeldOrderAndItsResendsMakeOneOrder(t *testing.T) {
	for _, when := range []string{"before", "between", "after", "never"} {
		t.Run(when, func(t *testing.T) {
			a := newAccount(t)
			first := a.HoldOrder(venuetest.ErrInternal)
			a.HoldOrder(venuetest.ErrInternal) // the first resend is lost
			a.expect("c1", "buy", 500, "")
			if when == "before" {
				a.must(first())
			}
			a.expect("c1", "buy", 500, "")
			if when == "between" {
				a.must(first())
			}
			if when == "before" || when == "between" {
				a.expect("c1", "buy", 422, "client_order_id must be unique")
			} else {
				a.expect("c1", "buy", 200, "")
			}
			if when == "after" {
				if err := first(); !errors.Is(err, venuetest.ErrDuplicate) {
					t.Errorf("the late delivery returned %v, want ErrDuplicate", err)
				}
			}
			if got := a.orders(); len(got) != 1 || got[0]["status"] != "filled" {
				t.Errorf("orders = %v, want one that is filled", got)
			}
		})
	}
}

func TestAccountRulesApplyAtDelivery(t *testing.T) {
	a := newAccount(t)
	a.SetNoShorting(true)
	a.expect("c1", "buy", 200, "")
	deliver := a.HoldOrder(venuetest.ErrInternal)
	a.expect("c2", "sell", 500, "")
	a.expect("c3", "sell", 200, "")
	if err := deliver(); err == nil || !strings.Contains(err.Error(), "not allowed to short") {
		t.Errorf("the delivery to a flat account returned %v, want the refusal of a short sale", err)
	}
}

func TestHeldOrderIsDeliveredOnce(t *testing.T) {
	a := newAccount(t)
	deliver := a.HoldOrder(venuetest.ErrInternal)
	if deliver() == nil {
		t.Error("a delivery before the request succeeded")
	}
	a.expect("", "buy", 500, "")
	a.must(deliver())
	if err := deliver(); err == nil || len(a.orders()) != 1 {
		t.Errorf("a second delivery returned %v and left %d orders, want an error and one order", err, len(a.orders()))
	}
}

func TestUsedIDIsAcceptedWithoutUniqueIDs(t *testing.T) {
	cfg := alpacatest.ExchangeConfig()
	cfg.UniqueIDs = false
	x, err := venuetest.NewExchange(cfg)
	if err != nil {
		t.Fatal(err)
	}
	a := &account{Mock: alpacatest.New(x), t: t, x: x}
	a.SetNoShorting(true)
	deliver := a.HoldOrder(venuetest.ErrInternal)
	a.expect("c1", "buy", 500, "")
	a.expect("c1", "buy", 200, "")
	a.must(deliver())
	if got := a.orders(); len(got) != 2 || got[0]["id"] == got[1]["id"] || got[0]["status"] != "filled" || got[1]["status"] != "filled" {
		t.Fatalf("orders = %v, want two that are filled", got)
	}
	a.expect("c2", "sell", 200, "")
	a.expect("c2", "sell", 200, "")
	a.expect("c2", "sell", 403, "not allowed to short") // the account rules apply to a used ID too
}
