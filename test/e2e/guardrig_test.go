package e2e_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"math"
	"os"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/failshut/failshut/internal/ops/api"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/testdata/7cbb47a4/guard"
	"github.com/failshut/failshut/venues/sim"
)

// guardRig drives the strategies of package guard, on a single node or a cluster. seller1 and sleeper1
// trade CORE, which is halted until finishExits.
type guardRig struct {
	t        *testing.T
	admin    func(args ...string) ran
	await    func(what string, done func() (bool, any))
	exchange *exchangeOrders
}

func (r restoreRun) guards() guardRig {
	await := func(what string, done func() (bool, any)) {
		r.t.Helper()
		var last any
		defer func() {
			if r.t.Failed() {
				r.t.Logf("%s: %v", what, last)
			}
		}()
		r.await(what, func() (ok bool) {
			ok, last = done()
			return ok
		})
	}
	return guardRig{r.t, r.admin, await, followOrders(r.path("data/venue/ledger.jsonl"))}
}

func (c *trio) guards() guardRig {
	admin := func(args ...string) ran { return c.command("n1", args...) }
	return guardRig{c.t, admin, c.await, followOrders(c.path("data/venue/ledger.jsonl"))}
}

func skipWithoutWorkers(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("workers need Linux")
	}
}

// tell sends a message until the strategy replies with a report that satisfies ok.
func (g guardRig) tell(name, what string, ok func(guard.Report) bool, message ...string) (report guard.Report) {
	g.t.Helper()
	g.await(name+" "+what, func() (bool, any) {
		got := g.admin(slices.Concat([]string{"strategy", "send", name}, message)...)
		var sent struct{ Reply guard.Report }
		replied := got.code == 0 && json.Unmarshal([]byte(got.stdout), &sent) == nil
		report = sent.Reply
		return replied && ok(report), got
	})
	return report
}

func (g guardRig) send(name string, message ...string) guard.Report {
	g.t.Helper()
	return g.tell(name, "replies", func(guard.Report) bool { return true }, message...)
}

func (g guardRig) awaitShares(name string, shares int) {
	g.t.Helper()
	g.tell(name, fmt.Sprintf("holds %d shares", shares), func(r guard.Report) bool { return r.Shares == shares }, "report", "{}")
}

// hold sets a target, with Protect unless stop is 0, and waits for the position.
func (g guardRig) hold(name string, shares, stop int) {
	g.t.Helper()
	g.send(name, "hold", fmt.Sprintf(`{"shares": %d, "stop": "%d"}`, shares, stop))
	g.awaitShares(name, shares)
}

func (g guardRig) expectRequests(name string, want ...string) {
	g.t.Helper()
	if got := g.send(name, "report", "{}").Requests; !slices.Equal(got, want) {
		g.t.Fatalf("%s remembers the requests %q, want %q", name, got, want)
	}
}

func (g guardRig) awaitWorker(name string) {
	g.t.Helper()
	g.await(name+" runs in a worker", func() (bool, any) {
		got := g.admin("strategy", "list")
		var list struct {
			Strategies []struct {
				Name, Status string
				Worker       *api.Worker
			}
		}
		_ = json.Unmarshal([]byte(got.stdout), &list) // empty while the node starts
		for _, s := range list.Strategies {
			if s.Name == name && s.Status == "running" && s.Worker != nil && s.Worker.PID != nil {
				return true, nil
			}
		}
		return false, got
	})
}

func (g guardRig) orders(name string) []api.Order {
	var list struct{ Orders []api.Order }
	_ = json.Unmarshal([]byte(g.admin("orders", "--strategy", name).stdout), &list) // empty while the node starts
	return list.Orders
}

// exchangeOrders follows the orders of A1 in the exchange's ledger. It reads each line once, because the
// ledger of a long run is too large to parse in every poll.
type exchangeOrders struct {
	file   string
	read   int64 // bytes
	latest map[string]*sim.OrderLine
}

func followOrders(file string) *exchangeOrders {
	return &exchangeOrders{file: file, latest: map[string]*sim.OrderLine{}}
}

// now returns the latest state of each order, by the exchange's ID.
func (e *exchangeOrders) now(t *testing.T) map[string]*sim.OrderLine {
	t.Helper()
	f, err := os.Open(e.file)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = f.Close() }()
	text, err := io.ReadAll(io.NewSectionReader(f, e.read, math.MaxInt32))
	if err != nil {
		t.Fatal(err)
	}
	text = text[:bytes.LastIndexByte(text, '\n')+1]
	e.read += int64(len(text))
	for line := range bytes.Lines(text) {
		if !bytes.Contains(line, []byte(`"k":"order"`)) || !bytes.Contains(line, []byte(`"account":"A1"`)) {
			continue
		}
		o := &sim.OrderLine{}
		if err := json.Unmarshal(line, o); err != nil {
			t.Fatal(err)
		}
		e.latest[o.OID] = o
	}
	return e.latest
}

// awaitStop waits until the strategy's only open order is a stop with these terms, and the exchange has
// it and no other stop in its symbol. It returns the order's ID.
func (g guardRig) awaitStop(name string, shares, stop int) (id string) {
	g.t.Helper()
	qty, price := market.Qty(shares)*market.Unit, market.Price(stop)*market.Price(market.Unit)
	g.await(fmt.Sprintf("%s has a stop for %d at %d", name, shares, stop), func() (bool, any) {
		open := slices.DeleteFunc(g.orders(name), func(o api.Order) bool { return o.Closed })
		shown, _ := json.Marshal(open)
		if len(open) != 1 || open[0].StopPrice == nil || *open[0].StopPrice != price || open[0].Leaves != qty || open[0].OrderID == nil {
			return false, string(shown)
		}
		id = open[0].ID
		var stops []sim.OrderLine
		for _, o := range g.exchange.now(g.t) {
			if o.Sym == open[0].Symbol && o.Type == market.Stop && o.Leaves > 0 {
				stops = append(stops, *o)
			}
		}
		return len(stops) == 1 && stops[0].OID == *open[0].OrderID && stops[0].Px == price && stops[0].Leaves == qty, stops
	})
	return id
}

// awaitWaitingExits expects the sale of seller1 to wait, and the timer of sleeper1 to fire.
func (g guardRig) awaitWaitingExits() {
	g.t.Helper()
	g.expectRequests("seller1", "hold 5", "sell 3")
	g.tell("seller1", "has a waiting exit", func(r guard.Report) bool { return r.Shares == 5 && r.Working == 1 }, "report", "{}")
	before := g.send("sleeper1", "report", "{}")
	g.tell("sleeper1", "has its timer", func(r guard.Report) bool { return r.Shares == 2 && r.Ticks > 0 && r.Ticks != before.Ticks }, "report", "{}")
}

// finishExits expects both strategies to sell once, now that the halt has ended.
func (g guardRig) finishExits() {
	g.t.Helper()
	for name, want := range map[string]struct{ left, sold int }{"seller1": {2, 3}, "sleeper1": {0, 2}} {
		g.tell(name, "has made its exit", func(r guard.Report) bool { return r.Shares == want.left && r.Working == 0 }, "report", "{}")
		g.await(fmt.Sprintf("the exchange has sold %d for %s", want.sold, name), func() (bool, any) {
			var sold market.Qty
			known := g.exchange.now(g.t)
			for _, o := range g.orders(name) {
				if o.Side == "sell" && o.OrderID != nil && known[*o.OrderID] != nil {
					sold += known[*o.OrderID].Cum
				}
			}
			return sold == market.Qty(want.sold)*market.Unit, sold
		})
	}
	g.expectRequests("seller1", "hold 5", "sell 3")
}

// expectReleasedRunsToReplay checks the result of `strategy replay --output json`. At least one run must
// be of an earlier release, and have decisions.
func expectReleasedRunsToReplay(t *testing.T, p *process) {
	t.Helper()
	code := p.end(t)
	var report struct {
		Verdict string
		Runs    []struct {
			Decisions int
			Notes     []string
		}
	}
	err := json.Unmarshal([]byte(p.out.String()), &report)
	released := 0
	for _, run := range report.Runs {
		if strings.Contains(strings.Join(run.Notes, "\n"), `-dev" wrote the recording`) {
			released += run.Decisions
		}
	}
	if err != nil || code != 0 || report.Verdict != "identical" || released == 0 {
		t.Errorf("%q: want identical runs, with decisions of the release; got %v", p.Args[1:], ran{code, p.out.String(), p.seen.String()})
	}
}
