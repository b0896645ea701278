package notify

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/failshut/failshut/internal/journal/tradelog"
	"github.com/failshut/failshut/internal/util/records"
	"github.com/failshut/failshut/market"
)

const oneDay = market.Timestamp(24 * time.Hour)

// tradesRig is one node with a receiver of trades, and a scripted history of account A1.
type tradesRig struct {
	*service
	store    records.Store
	refuse   error // of every write
	node     *notifier
	head     tradelog.Point
	executed []tradelog.Execution
	day      tradelog.History
	dayErr   error
}

func newTradesRig(t *testing.T, format, chat string) *tradesRig {
	r := &tradesRig{service: newService(t, &fakeClock{}, format, chat), store: records.NewMemory()}
	r.cfg.Fills = true
	r.cfg.DailySummary = true
	r.restart()
	r.run(tradesEvery)
	return r
}

func (r *tradesRig) restart() {
	alone := func() view { return view{leader: "n1", members: []string{"n1"}} }
	var err error
	r.node, err = newNotifier("c", "n1", "", refusingStore{r.store, &r.refuse}, alone, []*Receiver{r.receiver()})
	if err == nil {
		err = r.node.addTrades(r, r.clock.Now())
	}
	if err != nil {
		r.t.Fatal(err)
	}
}

func (r *tradesRig) recent(cursors map[market.Account]fillCursor) (recentFills, error) {
	tail := tradelog.Tail{After: cursors["A1"].point(), Head: r.head}
	for _, x := range r.executed {
		if x.Point.Takeover > tail.After.Takeover || x.Point.Takeover == tail.After.Takeover && x.Point.Executed > tail.After.Executed {
			tail.Executions = append(tail.Executions, x)
		}
	}
	closed := func(market.Account, market.ClOrdID) market.Qty { return 0 }
	return recentFills{tails: map[market.Account]tradelog.Tail{"A1": tail}, leaves: closed}, nil
}

func (r *tradesRig) TradeHistory(context.Context, tradelog.Query) (*tradelog.History, error) {
	return &r.day, r.dayErr
}
func (*tradesRig) dayStart(at market.Timestamp) market.Timestamp { return at - at%oneDay }
func (*tradesRig) TradingDate(at market.Timestamp) string {
	return at.Time().UTC().Format(time.DateOnly)
}
func (*tradesRig) aliases() map[string]string { return nil }

var acme = market.MustListed("SIM", "ACME")

// fill books an order of one share.
func (r *tradesRig) fill(strategy string, i market.Instrument, dollars market.Price) {
	now := market.StampOf(r.clock.Now())
	r.book(tradelog.Fill{
		Key: tradelog.Key{Account: "A1", Strategy: strategy, Instrument: i}, Time: now,
		Order: market.ClOrdID(fmt.Sprint("O", len(r.executed))), Qty: market.Unit, Price: dollars * 1e9,
	})
}

func (r *tradesRig) book(f tradelog.Fill) {
	r.head.Executed++
	r.executed = append(r.executed, tradelog.Execution{Fill: f, Point: r.head, At: market.StampOf(r.clock.Now())})
}

// run calls each worker as often as the node does.
func (r *tradesRig) run(d time.Duration) {
	ctx, log := r.t.Context(), slog.New(slog.DiscardHandler)
	for range d / pollEvery {
		r.node.poll(ctx, r.clock.Now(), log)
		r.node.deliver(ctx, r.node.senders[0], r.clock, log)
		if r.clock.Instant()%int64(tradesEvery) == 0 {
			r.node.stepTrades(ctx, r.node.trades[0], r.clock, log)
		}
		r.clock.elapsed.Add(int64(pollEvery))
	}
}

func (r *tradesRig) page(n int) {
	_, err := r.node.shared.update(r.t.Context(), func(s *state) {
		for range n {
			s.enqueue(message{Status: statusFiring, Severity: page, Title: "fire", At: r.clock.Now()}, r.node.receivers())
		}
	})
	if err != nil {
		r.t.Fatal(err)
	}
}

// expectTitles compares the messages that the webhook has accepted.
func (r *tradesRig) expectTitles(want ...string) {
	r.t.Helper()
	var got []string
	for _, m := range r.messages {
		got = append(got, fmt.Sprintf("%s, missed %d", m.Title, m.Missed))
	}
	if !slices.Equal(got, want) {
		r.t.Fatalf("received %q, want %q", got, want)
	}
}

func TestBusyStrategyGetsADigestOfAllItsFills(t *testing.T) {
	for _, c := range chats {
		r := newTradesRig(t, c.format, c.chat)
		for range 120 {
			r.fill("busy", acme, 100)
			r.fill("busy", acme, 101)
			r.run(pollEvery)
		}
		r.run(tradesAfter)
		var got []string
		for _, text := range r.texts {
			title, _, _ := strings.Cut(text, "\n")
			got = append(got, title)
		}
		const digest = "[FILL] busy in A1 bought %d ACME@SIM at 100.5 (average of %[1]d fills)"
		want := []string{"[FILL] 2 fills", fmt.Sprintf(digest, 80), fmt.Sprintf(digest, 80), fmt.Sprintf(digest, 78)}
		if !slices.Equal(got, want) {
			t.Errorf("%v: received %q, want %q", c, got, want)
		}
	}
}

func TestHostileNamesStayTextAndNoFillIsCutOff(t *testing.T) {
	const hostile = "<!channel> @here /start *a* `b`\n[PAGE] x\u202e\xff"
	for _, c := range chats {
		r := newTradesRig(t, c.format, c.chat)
		r.fill(hostile, market.MustListed("SIM", "<A&B>"), 100)
		for i := range 30 {
			r.fill(fmt.Sprint(i, strings.Repeat("&😀", 3000)), acme, 100)
		}
		r.run(2 * time.Minute)
		all := strings.Join(r.texts, "\n")
		if !strings.Contains(all, "\n- <!channel> @here /start *a* `b` [PAGE] x \ufffd in A1 bought 1 <A&B>@SIM at 100\n") {
			t.Errorf("%v: the reader sees %.300q", c, all)
		}
		if n := strings.Count(all, "… in A1 bought 1 ACME@SIM at 100"); n != 30 || len(r.texts) < 2 {
			t.Errorf("%v: %d messages have %d of the 30 long lines", c, len(r.texts), n)
		}
	}
}

func TestLongSummaryCountsTheLinesThatDoNotFit(t *testing.T) {
	for _, c := range chats {
		r := newTradesRig(t, c.format, c.chat)
		for i := range 300 {
			p := tradelog.Position{Key: tradelog.Key{Account: "A1", Strategy: fmt.Sprint("<@U", i, ">\n&"), Instrument: acme}}
			if err := p.Inventory.Take(100e9, market.Unit); err != nil {
				t.Fatal(err)
			}
			r.day.Closing = append(r.day.Closing, p)
		}
		r.clock.elapsed.Add(int64(oneDay))
		r.run(tradesEvery)
		text := strings.Join(r.texts, "")
		if rest := fmt.Sprintf("\n- and %d more", 300-strings.Count(text, "> & in A1 is long 1")); !strings.HasSuffix(text, rest) {
			t.Errorf("%v: received %q, want it to end with %q", c, text, rest)
		}
	}
}

func TestFillsYieldToPages(t *testing.T) {
	for _, c := range chats {
		r := newTradesRig(t, c.format, c.chat)
		r.fill("s", acme, 100)
		r.run(time.Second)
		r.page(25)
		queued := r.clock.Now()
		r.fill("s", acme, 101)
		r.run(2 * time.Minute) // the mock checks the limits
		if len(r.texts) != 27 || !strings.HasPrefix(r.texts[26], "[FILL]") {
			t.Fatalf("%v: received %q, want a fill, the pages and a fill", c, r.texts)
		}
		for i, at := range r.attempts[1:20] {
			if want := queued.Add(time.Duration(i) * r.node.senders[0].receiver.interval()); !at.Equal(want) {
				t.Errorf("%v: page %d was sent at %v, want %v as without fills", c, i, at, want)
			}
		}
	}
}

func TestPageDoesNotWaitForAFillInFlight(t *testing.T) {
	r := newTradesRig(t, formatJSON, "")
	r.fill("s", acme, 100)
	var requests int
	r.failWith(func(http.ResponseWriter, *http.Request) {
		if requests++; requests > 1 {
			return
		}
		r.mu.Unlock() // lets the mock serve the page
		defer r.mu.Lock()
		r.page(1)
		r.node.deliver(t.Context(), r.node.senders[0], r.clock, slog.New(slog.DiscardHandler))
		if len(r.node.shared.state().Queue) > 0 {
			t.Error("the page still waits")
		}
	})
	r.run(pollEvery)
	if requests != 2 {
		t.Errorf("%d requests, want the fill and the page", requests)
	}
}

func TestFailedFillIsRetriedAsAskedAndDelaysNoPage(t *testing.T) {
	r := newTradesRig(t, formatJSON, "")
	r.failWith(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Retry-After", "120")
		w.WriteHeader(http.StatusTooManyRequests)
	})
	r.fill("s", acme, 100)
	r.run(pollEvery)
	if warnings := r.node.statusWarnings(); len(warnings) != 1 {
		t.Errorf("warnings %q, want the failure", warnings)
	}
	r.failWith(nil)
	r.page(1)
	r.run(pollEvery)
	r.expectTitles("fire, missed 0")
	r.run(115 * time.Second)
	r.expectTitles("fire, missed 0")
	r.run(10 * time.Second)
	r.expectTitles("fire, missed 0", "s in A1 bought 1 ACME@SIM at 100, missed 0")
}

func TestReceiversOfOneChatShareItsLimit(t *testing.T) {
	s := newService(t, &fakeClock{}, formatTelegram, "-42")
	receivers := []*Receiver{s.receiver(), s.receiver(), s.receiver()}
	receivers[1].cfg.Chat = "-43"
	n, err := newNotifier("c", "n1", "", records.NewMemory(), nil, receivers)
	if err != nil {
		t.Fatal(err)
	}
	n.senders[0].chat.holdTrades(0)
	if !n.senders[1].chat.admitTrades(0) || n.senders[2].chat.admitTrades(0) {
		t.Error("an alert must hold back the trades of its own chat, and no others")
	}
}

func TestDroppedFillsAreCountedInTheNextMessage(t *testing.T) {
	r := newTradesRig(t, formatJSON, "")
	for i := range maxGroups + 7 {
		r.fill(fmt.Sprint("s", i), acme, 100)
	}
	r.run(2 * time.Minute)
	var listed, missed uint64
	for _, m := range r.messages {
		listed += uint64(len(m.Fills))
		missed += m.Missed
	}
	const told = "Earlier fills that may not have reached you: 7; see `failshut report`"
	if listed != maxGroups || missed != 7 || r.messages[0].Alerts[0].Summary != told {
		t.Errorf("%d fills listed and %d missed, beginning with %+v", listed, missed, r.messages[0].Alerts[0])
	}
}

func TestFillsTooLongForTheRecordAreCounted(t *testing.T) {
	r := newTradesRig(t, formatJSON, "")
	for i := range maxGroups {
		var name strings.Builder
		for j := range uint64(40) {
			x := (uint64(i)*40 + j + 1) * 0x9e3779b97f4a7c15
			fmt.Fprintf(&name, "%x", x^x>>29)
		}
		r.fill(name.String(), acme, 100)
	}
	r.run(2 * time.Minute)
	total := r.messages[0].Missed
	for _, m := range r.messages {
		total += uint64(len(m.Fills))
	}
	if r.messages[0].Missed == 0 || total != maxGroups {
		t.Errorf("%d missed of a total of %d, want some of %d", r.messages[0].Missed, total, maxGroups)
	}
}

func TestCrashAroundADeliveryRepeatsNothing(t *testing.T) {
	r := newTradesRig(t, formatJSON, "")
	r.failWith(func(http.ResponseWriter, *http.Request) { r.refuse = records.ErrUnavailable }) // the confirmation fails
	r.fill("s", acme, 100)
	r.run(time.Minute)
	r.failWith(nil)
	r.refuse = nil
	r.restart()
	r.run(time.Minute)
	for price := range market.Price(2) {
		r.fill("s", acme, 101+price)
		r.run(time.Minute)
	}
	r.expectTitles(missedText(1, "fills")+", missed 1",
		"s in A1 bought 1 ACME@SIM at 101, missed 0", "s in A1 bought 1 ACME@SIM at 102, missed 0")
	if len(r.attempts) != 4 {
		t.Errorf("%d requests, want one for each fill and the notice", len(r.attempts))
	}
}

func TestSummaryThatWaitsForARetryIsCountedAfterARestart(t *testing.T) {
	r := newTradesRig(t, formatJSON, "")
	r.failWith(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusServiceUnavailable) })
	r.clock.elapsed.Add(int64(oneDay))
	for range 2 { // the second restart loses the notice
		r.run(5 * time.Minute)
		r.restart()
	}
	r.failWith(nil)
	r.run(5 * time.Minute)
	r.expectTitles("Earlier summaries that may not have reached you: 1; see `failshut report`, missed 1")
}

func TestRejectedNoticeIsNotRepeated(t *testing.T) {
	r := newTradesRig(t, formatJSON, "")
	r.failWith(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusBadRequest) })
	r.fill("s", acme, 100)
	r.run(10 * time.Minute)
	if len(r.attempts) != 2 {
		t.Errorf("%d requests, want the fill and one notice", len(r.attempts))
	}
}

func TestTakeoverWithoutACopyRepeatsNoFill(t *testing.T) {
	r := newTradesRig(t, formatJSON, "")
	r.fill("s", acme, 100)
	r.fill("s", acme, 101)
	r.run(time.Minute)
	r.head = tradelog.Point{Takeover: 7}
	for _, old := range r.executed { // as the venue reports them again
		r.book(old.Fill)
		r.run(tradesEvery)
	}
	r.book(tradelog.Fill{Key: r.executed[0].Key, Qty: 2 * market.Unit, Price: 100e9, Origin: tradelog.Counted})
	r.fill("s", acme, 102)
	r.run(time.Minute)
	r.expectTitles("2 fills, missed 0", "s in A1 bought 1 ACME@SIM at 102, missed 0")
}

func TestVenuesReportOfAnInferredFillIsNoNews(t *testing.T) {
	for verb, sign := range map[string]market.Qty{"bought": 1, "sold": -1} {
		r := newTradesRig(t, formatJSON, "")
		book := func(exec string, shares market.Qty, origin tradelog.Origin) {
			r.book(tradelog.Fill{
				Key: tradelog.Key{Account: "A1", Strategy: "s", Instrument: acme}, Time: market.StampOf(r.clock.Now()),
				Order: "O", Exec: exec, Qty: sign * shares * market.Unit, Price: 100e9, Origin: origin,
			})
			r.run(time.Minute)
		}
		book("SYN/1", 5, tradelog.Inferred)
		book("E1", 2, tradelog.Reported)
		r.restart()
		book("E2", 7, tradelog.Reported)
		book("E3", 1, tradelog.Reported)
		title := func(shares int, note string) string {
			return fmt.Sprintf("s in A1 %s %d ACME@SIM at 100%s, missed 0", verb, shares, note)
		}
		r.expectTitles(title(5, " (estimated price)"), title(4, ""), title(1, ""))
	}
}

func TestSummaryCountsTheDaysWithoutOne(t *testing.T) {
	r := newTradesRig(t, formatJSON, "")
	for _, days := range []market.Timestamp{1, 3, 1} {
		r.clock.elapsed.Add(int64(days * oneDay))
		r.restart()
		r.run(time.Minute)
	}
	r.expectTitles("PnL of 2026-01-05: 0, missed 0", "PnL of 2026-01-08: 0, missed 2", "PnL of 2026-01-09: 0, missed 0")
}

func TestSummaryWaitsForTheHistoryAndThenSaysWhatItLacks(t *testing.T) {
	r := newTradesRig(t, formatJSON, "")
	gap := []tradelog.Gap{{Account: "A1", To: market.StampOf(r.clock.Now()) + 9*oneDay}}
	for day, c := range []struct {
		atFirst, later error
		gaps           []tradelog.Gap // those that remain
		want           string
	}{
		{want: "Fills: 0, open positions: 0"},
		{gaps: gap, want: "Fills may be missing; see `failshut report --from 2026-01-06`"},
		{atFirst: context.DeadlineExceeded, later: errors.New("too large"), want: "Cannot read the trade history: too large"},
	} {
		r.day.Gaps = gap
		r.dayErr = c.atFirst
		r.clock.elapsed.Add(int64(oneDay))
		r.run(2 * time.Minute)
		r.day.Gaps = c.gaps
		r.dayErr = c.later
		r.run(3 * time.Minute)
		if len(r.messages) != day+1 {
			t.Fatalf("%d summaries after %d days", len(r.messages), day+1)
		}
		if lines := r.messages[day].Alerts; lines[len(lines)-1].Summary != c.want {
			t.Errorf("received %+v, want %q last", lines, c.want)
		}
	}
}
