package notify

import (
	"cmp"
	"fmt"
	"math"
	"strconv"
	"time"

	"github.com/failshut/failshut/market"
)

const (
	// maxName bounds a name in a line, so that any line fits in a message.
	maxName = 64
	// textReserve is the room that a message keeps for a longer title and the number of omitted lines.
	textReserve = 100
)

// tradeMessage returns a message without content. An outbox adds its kind to the ID.
func (n *notifier) tradeMessage(now time.Time) message {
	now = now.UTC().Truncate(time.Millisecond)
	return message{
		Schema: messageSchema, ID: fmt.Sprintf("%s-%d", n.node, now.UnixMilli()), Cluster: n.cluster, Sender: n.node,
		Status: statusEvent, Severity: info, Since: now, At: now,
		Accounts: []string{}, Nodes: []string{}, Alerts: []line{},
	}
}

// addLine appends a line if the whole text then fits in every chat. Slack has the lowest limit.
func (m *message) addLine(l line) bool {
	longer := *m
	longer.Alerts = append(longer.Alerts, l)
	if l.Account != "" {
		longer.Accounts = withNames(append([]string{}, m.Accounts...), l.Account)
	}
	if unitsOf(slackEscaper.Replace(longer.text())) > slackLimit-textReserve {
		return false
	}
	*m = longer
	return true
}

// addMissed reports the earlier items that the receiver may not have got. It comes before other lines.
func (m *message) addMissed(n uint64, items string) {
	m.Missed = n
	if n > 0 {
		m.addLine(line{Name: "Missed", Summary: missedText(n, items)})
	}
}

func missedText(n uint64, items string) string {
	return fmt.Sprintf("Earlier %s that may not have reached you: %d; see `failshut report`", items, n)
}

// isNotice reports whether a message about trades has only the number of missed items.
func (m *message) isNotice() bool { return m.Fills == nil && m.Summary == nil }

func shortName[S ~string](name S) string { return shorten(string(name), maxName, unitsOf) }

// holderText names a strategy in an account.
func holderText(account market.Account, strategy string) string {
	return shortName(cmp.Or(strategy, "(no strategy)")) + " in " + shortName(account)
}

// priceText rounds an average, which has nine decimals, to a length that a reader can take in.
func priceText(p market.Price) string { return significant(p.Float(), 8) }

// moneyText shows two decimals, or more for a small amount, which may be one of a coin.
func moneyText(n market.Notional) string {
	if v := n.Float(); v != 0 && math.Abs(v) < 1 {
		return significant(v, 3)
	}
	return strconv.FormatFloat(n.Float(), 'f', 2, 64)
}

// pnlText is moneyText with a sign.
func pnlText(n market.Notional) string {
	if n.Sign() > 0 {
		return "+" + moneyText(n)
	}
	return moneyText(n)
}

func significant(v float64, digits int) string {
	rounded, _ := strconv.ParseFloat(strconv.FormatFloat(v, 'g', digits, 64), 64) // it is a number
	return strconv.FormatFloat(rounded, 'f', -1, 64)
}
