package e2e_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy"
)

// pulse buys one share about every 100 ms, or as fast as it can while the file Hurry exists. With Guard, it
// holds one share with a stop instead.
type pulse struct {
	Hurry string
	Guard bool

	hurries bool
	next    time.Time
}

func (*pulse) OnStart(c *strategy.Context, _ strategy.Start) error {
	c.Every("poll", time.Duration(15+c.Rand().IntN(10))*time.Millisecond) // the strategies must not trade in step
	return nil
}

func (s *pulse) OnTimer(c *strategy.Context, _ strategy.Timer) error {
	_, err := os.Stat(s.Hurry)
	s.hurries = err == nil
	s.trade(c)
	return nil
}

func (s *pulse) OnFill(c *strategy.Context, _ strategy.Fill) error {
	s.trade(c)
	return nil
}

func (s *pulse) trade(c *strategy.Context) {
	i := c.Instruments()[0]
	q, err := c.Quote(i)
	working, tick := len(c.Working(i)), c.Contract(i).Tick
	switch {
	case err != nil || c.Gate(i).Mode != risk.Open || s.Guard && working > 0:
	case s.Guard && c.Position(i).Qty > 0:
		c.Sell(i, market.Unit, strategy.StopAt(q.Bid.Price-1000*tick), strategy.ReduceOnly(), strategy.TimeInForce(market.GTC))
	case s.hurries && working < 4 || working == 0 && time.Now().After(s.next):
		s.next = time.Now().Add(time.Duration(c.Rand().IntN(160)) * time.Millisecond)
		c.Buy(i, market.Unit, strategy.Limit(q.Ask.Price+market.Price(5+c.Rand().IntN(30))*tick), strategy.TimeInForce(market.IOC))
	}
}

func pulseNames() (names []string) {
	for i := range 10 {
		names = append(names, fmt.Sprint("pulse", i))
	}
	return names
}

// ownerBenchConfig leaves A1 as the only account. It has the default timings, and limits that allow a day's orders in minutes.
func ownerBenchConfig(hurry string, horizon bool) []string {
	var strategies []string
	for i := range pulseNames() {
		strategies = append(strategies, fmt.Sprintf("- {name: pulse%d, use: pulse, account: A1, feeds: [sim], instruments: [%s], params: {hurry: %q, guard: %t}}\n  ",
			i, []string{"ACME", "BOLT"}[i%2], hurry, i == 0))
	}
	change := slices.Concat(defaultTimings, killsOwners, []string{
		"- {name: cross1", strings.Join(strategies, "") + "#", "- {name: quoter2", "#", "- {name: cross3", "#", "- {account: A2", "#", "- {account: A3", "#",
		"[cross1]", "[" + strings.Join(pulseNames(), ", ") + "]", "A1/cross1", "A1/pulse0", "standby: [n2]", "standby: [n2, n3]",
		"pprof: false", "pprof: true",
		"level: warn, format: text}        #", "level: info, format: text} #", "rate: {orders: 50,", "rate: {orders: 100000,",
		`max_open_orders: "50"`, `max_open_orders: "1000"`, `bps: "9000"`, `bps: "10000"`, `max_qty: "1000"`, `max_qty: "100000"`,
		`qty: {min: "1", max: "50"}`, `qty: {min: "50000", max: "100000"}`, "sync: false", "sync: false\n  max_size: 16GiB",
	})
	for key := range strings.FieldsSeq("max_long_notional max_gross max_live_notional credit submit_rate submit_burst max_duplicates " +
		"daily_loss_reduce daily_loss_close drawdown_reduce drawdown_close max_long_qty") {
		change = append(change, key+`: "`, key+`: "10000`)
	}
	if horizon {
		return append(change, "mode: journal", "mode: horizon")
	}
	return append(change, "cancel_on_disconnect: both", "cancel_on_disconnect: off", "cancel_on_disconnect: true", "cancel_on_disconnect: false")
}

// ownerBench is the cluster of TestOwnerBenchmark.
type ownerBench struct {
	*takeoverRun
	hurry   string
	seeded  bool
	proxies map[string]*process // between each node and the exchange
	ledger  ledgerTail
	logged  map[*process]int // length of each log at the last fault
	loading loading
}

// loading says how many nodes have to log a text after the last fault, before both standbys are
// ready.
type loading struct {
	text  string
	nodes int
}

const (
	loadedCopy    = "loaded the owner's copy"
	loadedJournal = "loaded the account from the journal"
)

func openOwnerBench(t *testing.T, row string, seeded int) *ownerBench {
	c := &trio{t: t, kind: "portfolio"}
	b := &ownerBench{takeoverRun: &takeoverRun{trio: c}, hurry: filepath.Join(t.TempDir(), "hurry"), proxies: map[string]*process{}, logged: map[*process]int{}}
	c.changeOf = func(id string) []string {
		own := free(t)
		link := func(host, port string, from, to []string) string {
			return host + portOf(from, port) + "=" + host + portOf(to, port)
		}
		switch row {
		case "route":
			b.startProxy(id, "feed", "proxy", "--tcp", link("127.0.0.1", ":7001", own, c.ports))
			return []string{":7001", portOf(own, ":7001")}
		case "feed":
			b.startProxy(id, "feed", "proxy", "--udp", link("239.0.0.1", ":7011", c.ports, own), "--udp", link("239.0.0.2", ":7021", c.ports, own))
			return []string{":7011", portOf(own, ":7011"), ":7021", portOf(own, ":7021")}
		}
		return nil
	}
	c.prepare(ownerBenchConfig(b.hurry, row == "horizon"))
	if seeded > 0 {
		b.seeded = true
		b.loading = loading{loadedCopy, 2}
		b.seedJournal(seeded)
	}
	c.launch()
	b.processes = slices.Collect(maps.Values(c.nodes))
	file, err := os.Open(c.path("data/venue/ledger.jsonl"))
	b.must(err)
	b.ledger = ledgerTail{file: file, ids: map[string]bool{}, stops: map[string]bool{}}
	t.Cleanup(func() { _ = file.Close() })
	dir := t.ArtifactDir()
	t.Cleanup(func() { b.saveNodeLogs(dir) })
	for _, p := range c.nodes {
		p.until(t, "admin: ")
	}
	return b
}

func (b *ownerBench) startProxy(id string, args ...string) {
	b.proxies[id] = start(b.t, "product", args...)
	b.proxies[id].until(b.t, "p1: ")
}

// settle waits until the account trades with its stop, and both standbys have loaded their copies.
func (b *ownerBench) settle() (owner string) {
	b.awaitWithin(5*time.Minute, "the standbys have loaded their copies", func() (bool, any) {
		loaded := 0
		for _, p := range b.nodes {
			if strings.Contains(p.seen.String()[b.logged[p]:], b.loading.text) {
				loaded++
			}
		}
		return loaded >= b.loading.nodes || !b.seeded, loaded // a small copy can arrive before the first replay, which logs nothing
	})
	<-time.After(time.Second) // a standby's FIX engine takes that long to start
	owner = b.trio.awaitOwner("A1", "is replicated", func(a ownedAccount) bool { return a.replicated() && a.Stops == 1 }).Owner
	b.trades("A1")
	<-time.After(time.Duration(time.Now().UnixMicro()%100) * time.Millisecond) // a fault must not always follow a fill
	return owner
}

// fill trades at full speed until the account has had count fills.
func (b *ownerBench) fill(count int) {
	b.settle()
	began := time.Now()
	b.must(os.WriteFile(b.hurry, nil, 0o600))
	for b.ledger.fills < count {
		before := b.ledger.fills
		b.await("orders fill", func() (bool, any) {
			b.must(b.ledger.read())
			b.ledger.events = nil
			return b.ledger.fills > before, before
		})
		nextPoll()
	}
	b.must(os.Remove(b.hurry))
	b.t.Logf("reached %d fills in %.0f s", b.ledger.fills, time.Since(began).Seconds())
}

func (b *ownerBench) beginFault() time.Time {
	b.must(b.ledger.read())
	b.ledger.events = b.ledger.events[max(0, len(b.ledger.events)-20):] // the owner's last orders
	for _, p := range b.nodes {
		b.logged[p] = len(p.seen.String())
	}
	return time.Now()
}

// first waits for an event about an order of the next owner.
func (b *ownerBench) first(kind venueEventKind, previous string) (at time.Time) {
	b.await("another node than "+previous+" trades", func() (bool, any) {
		b.must(b.ledger.read())
		i := slices.IndexFunc(b.ledger.events, func(e venueEvent) bool { return e.kind == kind && e.node != previous })
		if i >= 0 {
			at = b.ledger.events[i].at
		}
		return i >= 0, nil
	})
	return at
}

// judge compares the owner's positions with the exchange's, which must also hold exactly one stop.
func (b *ownerBench) judge() {
	owner := b.trio.awaitOwner("A1", "is open", func(a ownedAccount) bool { return a.Mode == risk.Open && a.Unknown == 0 }).Owner
	b.await("the exchange has one stop", func() (bool, any) {
		b.must(b.ledger.read())
		return len(b.ledger.stops) == 1, b.ledger.stops
	})
	b.haltMarket()
	b.await("the owner agrees with the ledger", func() (bool, any) {
		var status struct {
			Accounts []struct{ Positions []struct{ Qty market.Qty } }
		}
		b.must(json.Unmarshal([]byte(b.command(owner, "status").stdout), &status))
		b.must(b.ledger.read())
		var held market.Qty
		for _, a := range status.Accounts {
			for _, p := range a.Positions {
				held += p.Qty
			}
		}
		return held == market.Qty(b.ledger.fills)*market.Unit, fmt.Sprint(held, b.ledger.fills)
	})
}

func (b *ownerBench) residentMiB(id string) float64 {
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/statm", b.nodes[id].Process.Pid))
	b.must(err)
	var size, resident int
	_, err = fmt.Sscan(string(text), &size, &resident)
	b.must(err)
	return float64(resident*os.Getpagesize()) / (1 << 20)
}

type venueEventKind int

const (
	orderEvent venueEventKind = iota
	filledEvent
	stopEvent // a stop was accepted
)

type venueEvent struct {
	kind venueEventKind
	node string // that placed the order
	at   time.Time
}

// ledgerTail follows A1 in the exchange's ledger. Decoding every line would slow the nodes.
type ledgerTail struct {
	file   *os.File
	unread bytes.Buffer
	events []venueEvent
	fills  int
	ids    map[string]bool
	stops  map[string]bool // that are working
}

func (l *ledgerTail) read() error {
	if _, err := l.unread.ReadFrom(l.file); err != nil {
		return err
	}
	for line := range bytes.Lines(l.unread.Next(bytes.LastIndexByte(l.unread.Bytes(), '\n') + 1)) {
		field := func(key string) string {
			_, rest, _ := bytes.Cut(line, []byte(`"`+key+`":"`))
			return string(rest[:max(0, bytes.IndexByte(rest, '"'))])
		}
		k := field("k")
		if k != "recv" && k != "order" || field("account") != "A1" {
			continue
		}
		id, status, kind := field("cl"), field("status"), orderEvent
		switch {
		case k == "recv" && field("msg") == "D":
			if l.ids[id] {
				return fmt.Errorf("order %s was sent twice", id)
			}
			l.ids[id] = true
		case status == "F":
			l.fills, kind = l.fills+1, filledEvent
		case status == "NEW" && field("type") == "stop":
			l.stops[field("oid")], kind = true, stopEvent
		default:
			if k == "order" {
				delete(l.stops, field("oid"))
			}
			continue
		}
		at, err := strconv.ParseInt(field("t"), 10, 64)
		if err != nil {
			return err
		}
		l.events = append(l.events, venueEvent{kind, "n" + id[:1], time.Unix(0, at)}) // IDs start with the node's number
	}
	return nil
}
