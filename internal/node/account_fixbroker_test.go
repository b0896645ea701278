package node_test

import (
	"regexp"
	"strings"
	"testing"

	"github.com/failshut/failshut/internal/testing/tier"
	"github.com/failshut/failshut/internal/wire/fix44/fix44test"
	"github.com/failshut/failshut/orders"
)

func brokerRewrite(pattern, replacement string) func(string) string {
	re := regexp.MustCompile(pattern)
	return func(text string) string { return re.ReplaceAllString(text, replacement) }
}

func TestBrokerFills(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		broker *fix44test.Broker
		logged string
	}{
		// This broker offers no way to recover a fill, so each report must be read.
		"irregular fields": {&fix44test.Broker{Forget: true, NoPositions: true, Rewrite: strings.NewReplacer(
			"|32=1|", "|32=1.0000000000|58=|354=3|355=a|b|453=2|448=X|452=1|448=Y|452=3|9730=A|",
			"|38=1|", "|38=1.|", "37=NONE|39=8", "37=0|39=U",
		).Replace}, "rejected the position request"},
		"no price":      {&fix44test.Broker{NoPositions: true, Rewrite: brokerRewrite(`\|31=100`, "")}, "tag 31"},
		"engine reject": {&fix44test.Broker{Forget: true, Rewrite: brokerRewrite(`49=BROKER(.*150=F)`, "49=$1")}, "rejected message"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			n := newBrokerNode(t, tt.broker).start()
			n.buy()
			n.holds("ACME", 1)
			n.buy()
			n.holds("ACME", 2)
			n.refusesToBuy()
			n.until("the log line", func() bool { return strings.Contains(n.log(), tt.logged) })
		})
	}
}

func TestBrokerForgetsUnreadableFill(t *testing.T) {
	t.Parallel()
	n := newBrokerNode(t, &fix44test.Broker{Forget: true, NoPositions: true, Rewrite: brokerRewrite(`\|31=100`, "")}).start()
	n.buy()
	n.until("repeated denials", func() bool {
		n.must(n.Node().TellFirstAccount(orders.AskUnknown{}))
		return len(n.received("H")) > 4
	})
	n.reconcile()
	if s := n.status(); s.Unknown != 1 {
		t.Errorf("account %+v, want the order to stay UNKNOWN", s)
	}
	n.refusesToBuy()
}

func TestBrokerKeepsOrdersPending(t *testing.T) {
	t.Parallel()
	n := newBrokerNode(t, &fix44test.Broker{Pending: true, Rewrite: brokerRewrite(`\|911=\d+`, "")}).start()
	n.buy()
	n.buy()
	n.reconcile()
	n.reconcile()
	if s := n.status(); s.Live != 2 || s.Unknown != 0 {
		t.Errorf("account %+v, want two live orders", s)
	}
	n.refusesToBuy()
}

func TestBrokerReusesIDsOnTheNextDay(t *testing.T) {
	t.Parallel()
	b := &fix44test.Broker{Forget: true, NoPositions: true}
	n := newBrokerNode(t, b).start()
	n.buy()
	n.holds("ACME", 1)
	n.must(n.Node().TellFirstAccount(orders.Day{}))
	b.Do(func() { b.ExecID = 0 })
	n.buy()
	n.holds("ACME", 2)
	n.refusesToBuy()
	b.Do(func() {
		b.Enter(&fix44test.Order{ClOrdID: "DESK7", OrderID: "1", Symbol: "BOLT", Side: "2", Qty: 50, Price: "40"})
	})
	n.holds("BOLT", -50)
	n.holds("ACME", 2)
}

func TestBrokerNeverFillsAGap(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	b := &fix44test.Broker{Rewrite: brokerRewrite(`.*150=F.*`, "")}
	n := newBrokerNode(t, b, "logon_timeout: 60s", "logon_timeout: 1s").start()
	n.buy()
	n.until("the warning", func() bool {
		b.Do(func() { b.Send("0", "") })
		return n.warns("gap does not close") && n.warns("within 1s") && n.status().Unknown == 1
	})
	n.refusesToBuy()
}
