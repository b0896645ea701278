package fix_test

import (
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/orders/fix"
)

// dialWith is dial for a journal that also has an anchor.
func (o *owner) dialWith(anchor uint64) {
	o.t.Helper()
	var err error
	o.line, err = o.engine.Dial(orders.SessionCallbacks{
		NextIn: func(name string) uint64 {
			if strings.HasSuffix(name, "/anchor") {
				return anchor + 1
			}
			return o.next
		},
		Hand: func(in orders.Inbound) error { o.heard <- in; return nil },
	})
	if err != nil {
		o.t.Fatal(err)
	}
}

func TestMoveTrustsItsNumbersOnlyIfTheVenueResendsTheAnchor(t *testing.T) {
	const again = "43=Y|122=20200101-00:00:00"
	var move atomic.Uint64
	var skew atomic.Int64
	v := openVenue(t)
	o := openOwner(t, v.addr(), func(c *fix.Config) {
		skewed(c, &skew)
		c.LastMove = move.Load
	})
	o.logOn(v, 1)
	v.fill(2, "X1")
	o.report("X1", orders.ExecTrade)
	cursor, _ := o.hear().(orders.Cursor)
	o.disconnect(v)

	for name, answer := range map[string]func(){
		"the same":        func() { v.fill(2, "X1", again) },
		"another message": func() { v.fill(2, "X2", again) },
		"a gap fill":      func() { v.as(2, "4", again, "123=Y", "36=3") },
		"a reject":        func() { v.say("3", "45=1", "372=2") },
		"none": func() {
			skew.Add(int64(soon + time.Second))
			v.say("0", "112=1")
		},
	} {
		move.Add(1)
		o.next = 3
		o.dialWith(cursor.Seq)
		o.sendLogon(v)
		v.out = 3
		v.say("A", "98=0", "108=60")
		o.link(orders.LinkLogon)
		if m := v.want("2"); m["7"] != "2" || m["16"] != "2" {
			t.Fatalf("%s: got %v, want a request for message 2", name, m)
		}
		if err := o.try(limit(market.ClOrdID(fmt.Sprintf("01%014d", move.Load())), market.Buy, unit, 99*dollar)); !errors.Is(err, fix.ErrReplay) {
			t.Fatalf("%s: an order got %v, want %v", name, err, fix.ErrReplay)
		}
		answer()
		switch name {
		case "the same":
		case "another message":
			v.want("5")
			o.disconnect(v)
			o.sendLogon(v)
			v.as(5, "A", "98=0", "108=60")
			o.link(orders.LinkLogon)
			o.missed()
			if m := v.want("2"); m["7"] != "1" {
				t.Fatalf("%s: got %v, want a request for all messages", name, m)
			}
			v.as(1, "4", again, "123=Y", "36=6")
		default: // the session stays up, because a Logout may cancel stops
			o.missed()
		}
		o.link(orders.LinkReplayed)
		if name == "a reject" {
			o.hear()
		}
		o.disconnect(v)
	}
}
