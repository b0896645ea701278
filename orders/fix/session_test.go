package fix_test

import (
	"bytes"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/orders/fix"
	"github.com/failshut/failshut/risk"
)

// sendLogon connects and returns the client's Logon, unanswered.
func (o *owner) sendLogon(v *venue) message {
	o.t.Helper()
	if err := o.line.Connect(); err != nil {
		o.t.Fatal(err)
	}
	return v.take()
}

// logOn connects, answers with the given sequence number and returns the client's Logon.
func (o *owner) logOn(v *venue, number int) message {
	o.t.Helper()
	m := o.sendLogon(v)
	v.out = number
	v.say("A", "98=0", "108=60")
	o.link(orders.LinkLogon)
	if m["141"] == "Y" {
		o.missed()
	}
	o.link(orders.LinkReplayed)
	return m
}

func (o *owner) missed() {
	o.t.Helper()
	in := o.hear()
	if m, ok := in.(orders.Missed); !ok || m.Why == "" {
		o.t.Fatalf("got %T %+v, want Missed with a cause", in, in)
	}
}

// logOnWithReset checks that the next logon resets both sequence numbers.
func (o *owner) logOnWithReset(v *venue) {
	o.t.Helper()
	if m := o.logOn(v, 1); m["141"] != "Y" || m["34"] != "1" || o.engine.Problem() != "" {
		o.t.Fatalf("logon %v, problem %q; want a reset and no problem", m, o.engine.Problem())
	}
}

// refuseLogon answers the next logon with a Logout.
func (o *owner) refuseLogon(v *venue, text string) orders.Link {
	o.t.Helper()
	o.sendLogon(v)
	v.as(1, "5", "58="+text)
	return o.link(orders.LinkLogout)
}

func (o *owner) disconnect(v *venue) {
	o.t.Helper()
	v.hang()
	o.link(orders.LinkLogout)
}

// skewed makes the session's clocks run ahead by skew nanoseconds.
func skewed(c *fix.Config, skew *atomic.Int64) {
	now := c.Now
	c.Now = func() risk.Reading {
		r, ahead := now(), skew.Load()
		return risk.Reading{Wall: r.Wall + ahead, Mono: r.Mono + ahead}
	}
}

func TestEveryRequestMatchesTheDictionary(t *testing.T) {
	t.Parallel()
	v := openVenue(t) // validates each message that it reads
	o := openOwner(t, v.addr(), func(c *fix.Config) { c.Node, c.Username, c.Password = "n1", "ann", "secret" })
	o.logOn(v, 1)
	sent := func(msgType string, err error) message {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		return v.want(msgType)
	}
	short := limit(order, market.Sell, unit, 99*dollar)
	short.Short = true
	now := market.Timestamp(o.now().Wall)
	sent("D", o.engine.Force(short, now))
	sent("G", o.engine.ForceReplace(orders.Replace{
		ID: "R", Orig: order, Instrument: acme, Side: market.Buy, Type: market.Limit, TIF: market.Day, Qty: unit, Price: dollar,
	}, now))
	sent("F", o.line.Cancel(orders.Cancel{ID: "C", OrderID: "V1"}))
	sent("q", o.line.MassCancel(orders.Scope{Instrument: acme}))
	sent("H", o.line.Ask(orders.Question{ID: order}))
	sent("AF", o.line.Ask(orders.Question{Mass: true, Account: "A1"}))
	request := sent("AN", o.line.Ask(orders.Question{Positions: true, Account: "A1"}))
	v.say("3", "45="+request["34"])
	if got := summary(o.hear()); got != "unavailable" {
		t.Errorf("a Reject that names only the position request's number gave %s", got)
	}
	sent("5", o.line.Logout())
	v.hang() // otherwise the cleanup waits for the logout timeout
}

func TestLostMessageStartsReconciliation(t *testing.T) {
	t.Parallel()
	for name, send := range map[string]func(*venue){
		"unreadable":      func(v *venue) { v.say("8", "150=F") },
		"engine reject":   func(v *venue) { v.client = ""; v.fill(2, "X1") },
		"skipped numbers": func(v *venue) { v.say("4", "36=9") },
		"venue reset":     func(v *venue) { v.as(1, "A", "98=0", "108=60", "141=Y") },
		"empty NewSeqNo":  func(v *venue) { v.say("4", "36=") },
		"empty range":     func(v *venue) { v.say("2", "7=", "16=") },
		"wrong checksum": func(v *venue) {
			_, _ = v.conn.Write(bytes.Replace(raw("8", report), []byte("ACME"), []byte("ACMF"), 1))
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			v := openVenue(t)
			o := openOwner(t, v.addr(), nil)
			o.logOn(v, 1)
			send(v)
			o.missed()
		})
	}
}

func TestIrregularFillsAreDelivered(t *testing.T) {
	t.Parallel()
	v := openVenue(t)
	o := openOwner(t, v.addr(), nil)
	o.logOn(v, 1)
	for i, extra := range []string{"58=", "354=3|355=a|b", "212=3|213=a|b", "1=A1|57=late header field", "43=|97=|369="} {
		v.fill(2+i, "X1", extra)
		o.report("X1", orders.ExecTrade)
	}
}

func TestGapThatDoesNotCloseDisconnects(t *testing.T) {
	t.Parallel()
	var skew atomic.Int64
	v := openVenue(t)
	o := openOwner(t, v.addr(), func(c *fix.Config) { skewed(c, &skew) })
	o.logOn(v, 1)
	v.fill(3, "X1")
	v.want("2")
	skew.Add(int64(2 * soon))
	v.fill(4, "X2")
	o.link(orders.LinkLogout)
	if p := o.engine.Problem(); !strings.Contains(p, "message 2") || !strings.Contains(p, "failshut session reset") {
		t.Errorf("problem %q, want the missing number and the remedy", p)
	}
	o.engine.ResetSequence("test")
	o.logOnWithReset(v)
}

func TestRefusedResetFallsBackToOldNumbers(t *testing.T) {
	t.Parallel()
	v := openVenue(t)
	o := openOwner(t, v.addr(), func(c *fix.Config) { c.NextOut = 50 })
	o.logOn(v, 1)
	o.disconnect(v)
	o.engine.ResetSequence("test")
	o.refuseLogon(v, "MsgSeqNum too low, expecting 51 but received 1")
	if m := o.logOn(v, 2); m["141"] != "" || m["34"] != "52" {
		t.Errorf("logon %v, want number 52 and no reset", m)
	}
	o.place(limit(order, market.Buy, unit, 99*dollar))
	v.want("D")
}

func TestScheduledReset(t *testing.T) {
	t.Parallel()
	const day, tooLow = int64(24 * time.Hour), "MsgSeqNum too low"
	var skew atomic.Int64
	v := openVenue(t)
	o := openOwner(t, v.addr(), func(c *fix.Config) {
		first := c.Now().Wall - day/2
		c.ResetSchedule = func(wall int64) int64 { return wall - (wall-first)%day }
		skewed(c, &skew)
	})

	// The process was down at the scheduled time.
	o.refuseLogon(v, "Sequence number must be 1")
	o.logOnWithReset(v)

	// The session is up at the scheduled time. A fill in flight still arrives.
	skew.Add(day / 2)
	v.say("0", "112=x")
	v.want("5")
	v.fill(3, "X1")
	o.report("X1", orders.ExecTrade)
	o.disconnect(v)
	o.logOnWithReset(v)

	// The venue resets slightly later.
	o.disconnect(v)
	o.refuseLogon(v, tooLow)
	o.logOnWithReset(v)

	// A mismatch at any other time closes the session until the next scheduled reset.
	skew.Add(day / 2)
	o.disconnect(v)
	o.refuseLogon(v, tooLow)
	if err := o.line.Connect(); !errors.Is(err, fix.ErrSequence) {
		t.Fatalf("Connect() = %v, want %v", err, fix.ErrSequence)
	}
	skew.Add(day / 2)
	o.logOnWithReset(v)
}

func TestQuotedPasswordIsRedacted(t *testing.T) {
	t.Parallel()
	v := openVenue(t)
	o := openOwner(t, v.addr(), func(c *fix.Config) { c.Password = "hunter2" })
	const want = "venue: wrong password [redacted]"
	if l := o.refuseLogon(v, "wrong password hunter2"); l.Why != want || o.engine.Problem() != "logon failed: "+want {
		t.Errorf("journal gets %q and status %q, want %q", l.Why, o.engine.Problem(), want)
	}
}

func TestVenueResetDuringSessionIsAcknowledgedOnce(t *testing.T) {
	t.Parallel()
	for name, logons := range map[string]int{"conforming venue": 1, "venue that echoes the acknowledgement": 2} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			v := openVenue(t)
			o := openOwner(t, v.addr(), func(c *fix.Config) { c.NextOut = 50 })
			o.logOn(v, 1)
			v.say("1", "112=before")
			v.want("0")
			for range logons {
				v.as(1, "A", "98=0", "108=60", "141=Y")
			}
			v.as(2, "1", "112=after")
			if m := v.want("A"); m["141"] != "Y" || m["34"] != "1" {
				t.Errorf("acknowledgement %v, want 141=Y and number 1", m)
			}
			if m := v.want("0"); m["34"] != "2" {
				t.Errorf("heartbeat %v, want number 2", m)
			}
			o.missed()
		})
	}
}

func TestReplyToEarlierPositionRequestIsSuperseded(t *testing.T) {
	t.Parallel()
	v := openVenue(t)
	o := openOwner(t, v.addr(), nil)
	o.logOn(v, 1)
	var ids [2]string
	for i := range ids {
		if err := o.line.Ask(orders.Question{Positions: true, Account: "A1"}); err != nil {
			t.Fatal(err)
		}
		ids[i] = v.want("AN")["710"]
	}
	for i, id := range ids {
		for msgType, body := range map[string]string{"AO": "728=2|729=0", "AP": "727=1|728=0|55=ACME|702=1|703=FIN|704=5"} {
			v.say(msgType, "710="+id, body)
			in := o.hear()
			if r, ok := in.(orders.PositionReport); !ok || r.Superseded != (i == 0) {
				t.Errorf("%s for request %d of 2: got %+v", msgType, i+1, in)
			}
		}
	}
}

func TestPositionsOfAnotherAccountAreUnavailable(t *testing.T) {
	t.Parallel()
	v := openVenue(t)
	o := openOwner(t, v.addr(), nil)
	o.logOn(v, 1)
	if err := o.line.Ask(orders.Question{Positions: true, Account: "A1"}); err != nil {
		t.Fatal(err)
	}
	id := v.want("AN")["710"]
	for _, account := range []string{"A2", "A1"} {
		for msgType, body := range map[string]string{"AO": "728=2|729=0", "AP": "727=1|728=0|55=ACME|702=1|703=FIN|704=5"} {
			v.say(msgType, "710="+id, "1="+account, body)
			in := o.hear()
			_, accepted := in.(orders.PositionReport)
			_, unavailable := in.(orders.PositionsUnavailable)
			if accepted != (account == "A1") || accepted == unavailable {
				t.Errorf("%s for account %s: got %#v", msgType, account, in)
			}
		}
	}
}

func TestUnansweredLogonIsAProblemUnlessTheNodeLeaves(t *testing.T) {
	t.Parallel()
	v := openVenue(t)
	o := openOwner(t, v.addr(), nil)
	o.sendLogon(v)
	if err := o.line.Logout(); !errors.Is(err, fix.ErrLinkDown) {
		t.Fatalf("Logout() = %v, want %v", err, fix.ErrLinkDown)
	}
	if err := o.line.Disconnect("session ended"); err != nil {
		t.Fatal(err)
	}
	o.link(orders.LinkLogout)
	if got := o.engine.Problem(); got != "" {
		t.Errorf("problem after the node left = %q, want none", got)
	}

	o.sendLogon(v)
	if err := o.line.Disconnect("logon timed out"); err != nil {
		t.Fatal(err)
	}
	o.link(orders.LinkLogout)
	if got, want := o.engine.Problem(), "logon failed: no answer from the venue"; got != want {
		t.Errorf("problem after a timeout = %q, want %q", got, want)
	}
}
