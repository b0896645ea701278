package strategy

import (
	"fmt"
	"log/slog"
	"reflect"
	"sync"
	"time"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/internal/backfill"
	"github.com/failshut/failshut/internal/util/calls"
	"github.com/failshut/failshut/internal/util/commit"
	"github.com/failshut/failshut/internal/util/outside"
	"github.com/failshut/failshut/internal/worker"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy/internal/coding"
	"github.com/failshut/failshut/strategy/internal/ipc"
	"github.com/failshut/failshut/supervision"
)

// This file lists all that passes between a node and a worker process, as four tables of package
// ipc. DESIGN.md has the rules.
//
// In the node, a proxy (worker_proxy.go) is the strategy's actor. In the worker, a workerRun
// (worker_run.go) calls the unchanged shell, whose Config consists of stubs (worker_stubs.go).

// shellCalls is what the proxy asks of the worker, on the main stream.
type shellCalls struct {
	Configure func(*runStart) error
	AddWarmup func(pastEvents) error
	Start     func() error
	Receive   func(input) error
	// Poll shows that the worker responds, and collects the changes of its metrics.
	Poll         func() error
	HandleSignal func(x Signal, delay time.Duration) error // inside nodeCalls.NextSignal
	Stop         func(why actors.Reason, at eventTime) error
}

// nodeCalls is what the shell asks of the node, on the main stream. A function is nil if the run's
// Config lacks it. A route is 0 for the first account, and otherwise counts Routing.Others from 1.
//
// Only what is lost anyway if the run ends may be buffered.
type nodeCalls struct {
	// The actor.
	SetTimer    func(timer uint64, due int64, m Message) `ipc:"buffered"`
	CancelTimer func(timer uint64)                       `ipc:"buffered"`
	Tell        func(Message) error
	Beat        func()
	Ready       func(evidence string, wants map[market.Instrument]feeds.Kinds) error

	// Reads.
	View         func(market.Instrument) instrumentView
	Book         func(market.Instrument) bookRead
	Show         func() error
	FeedDelay    func(feed int, mono int64, event market.Timestamp) time.Duration
	SilentAt     func(mono int64) []market.Instrument
	StopPasses   func(route int, i market.Instrument) bool
	Intervention func(i market.Instrument, since int64) (risk.Mode, string)
	Throttles    func(i market.Instrument, now int64) (risk.Throttles, bool)
	Fee          func(c market.Contract, price market.Price, qty market.Qty) (market.Notional, error)
	Capital      func() (Capital, error)
	Actions      func(all bool) []market.CorporateAction
	ActionsDone  func()

	// Orders. HoldOrder is Place for a queue that is known to have room. It is not buffered, because
	// the node extends an order's time to live from its arrival.
	Attach    func(route int, epoch uint64) error
	Place     func(route int, in risk.Intent) error
	HoldOrder func(route int, in risk.Intent)
	SetExits  func(route int, entry risk.Cause, to orders.Exits) error
	Cancel    func(route int, cause risk.Cause) error
	CancelAll func(route int) error

	// Commits. done is 0, or the number for noticeCalls.Committed.
	Commit func(changes []commit.Entry, done uint64)
	Send   func()
	// SendNothing is Send while the node holds no request, as after most messages.
	SendNothing func() `ipc:"buffered"`
	HoldCancel  func() `ipc:"buffered"`
	Put         func(changes []commit.Entry)
	Suspend     func(why string, discard bool)
	Telling     func(n uint64)
	Heard       func(n uint64)

	// Signals and past bars.
	Subscribe       func(topics []string, past bool)
	Publish         func(topic, data string, at time.Time, delay time.Duration)
	PublishWarmup   func(topic, data string, at time.Time)
	QueuedSignals   func() int
	NextSignal      func() error
	LoadBars        func([]backfill.Request)
	LoadedBars      func() (pastSeries, bool)
	BarsAreOverdue  func() bool
	ReportHeldSince func(int64) `ipc:"buffered"`

	// Outside messages, by the number of noticeCalls.Deliver.
	AdmitMessages   func() `ipc:"buffered"`
	BeginDelivery   func(delivery uint64) bool
	HandlerReturned func(delivery uint64)

	// Telemetry and the recording.
	Hooks         Events `ipc:"buffered"`
	RegisterMeter func(Meter) error
	UpdateMeter   func(meterChange) `ipc:"buffered"`
	BeginCallSpan func(parent calls.Trace, name string) (_ calls.Trace, span uint64)
	EndCallSpan   func(span uint64, outcome calls.Outcome) `ipc:"buffered"`
	CallEnded     func(calls.Report)                       `ipc:"buffered"`
	CallOrdered   func(t calls.Trace, cause [24]byte)      `ipc:"buffered"`
	Record        func(frame []byte)                       `ipc:"buffered"`
}

// reportCalls is what any goroutine of the worker tells the node.
type reportCalls struct {
	Announce       func() error // the inbox has arrivals
	Log            func(worker.Record)
	OutOfTurn      func()
	FinishDelivery func(delivery uint64, reply outside.Reply, err error)

	ChildLost      func(child string, n int)
	ChildEnded     func(supervision.End)
	BeginChildSpan func(parent actors.Trace, name, child string) (_ actors.Trace, span uint64)
	EndChildSpan   func(span uint64, err error)
}

// noticeCalls is what any goroutine of the node tells the worker.
type noticeCalls struct {
	Deliver   func(delivery uint64, m outside.Message) error
	Committed func(done uint64, err error)
	// Interrupt reports that the run has been asked to stop.
	Interrupt func()
}

// runStart describes a run to its worker.
type runStart struct {
	header runHeader
	runFacts
}

// runFacts is what a runHeader lacks.
type runFacts struct {
	Actor      actors.Name
	LogLevel   slog.Level
	Offered    []bool // of nodeCalls
	ChildSpans bool   // the node traces the messages of child actors
}

// eventTime is the node's reading of its clocks for a message.
type eventTime struct{ Wall, Instant int64 }

// input is a message, with what its handlers are likely to read.
type input struct {
	message Message
	at      eventTime
	timer   uint64 // the number of the timer that has sent it, or 0
	room    []int  // by route: the requests that the node can still hold

	view  instrumentView // of the message's instrument; its readAt is 0 if there is none
	delay time.Duration  // of the feed, if the message has a quote, a trade or a bar
}

// instrumentView holds what the node knows of an instrument at one moment.
type instrumentView struct {
	instrument market.Instrument
	readAt     int64 // monotonic time, plus 1

	quote     feeds.Quote
	quoted    bool // quote is set
	gate      Gate
	sizeLimit market.Qty
	limited   bool // sizeLimit is set
	minValue  market.Notional
	terms     ExitTerms
}

type (
	pastEvents []feeds.Event
	pastSeries []backfill.Series
)

// protocol holds the tables.
type protocol struct{ shell, node, reports, notices *ipc.Table }

var workerProtocol = sync.OnceValue(func() protocol {
	coders := ipc.Coders{}
	ipc.Register(coders, codeRunStart)
	ipc.Register(coders, codeInput)
	ipc.Register(coders, codeView)
	ipc.Register(coders, codeAnyMessage)
	ipc.Register(coders, codeBookRead)
	ipc.Register(coders, (*coding.Coder).Instrument)
	ipc.Register(coders, codeInstruments)
	ipc.Register(coders, func(c *coding.Coder, v *pastEvents) { coding.Sequence(c, (*[]feeds.Event)(v), codePastEvent) })
	ipc.Register(coders, func(c *coding.Coder, v *pastSeries) { coding.Sequence(c, (*[]backfill.Series)(v), codeSeries) })
	return protocol{
		shell:   ipc.NewTable(reflect.TypeFor[shellCalls](), coders),
		node:    ipc.NewTable(reflect.TypeFor[nodeCalls](), coders),
		reports: ipc.NewTable(reflect.TypeFor[reportCalls](), coders),
		notices: ipc.NewTable(reflect.TypeFor[noticeCalls](), coders),
	}
})

// wireVersion must increase with a change to a coder of this file, or to the meaning of a function.
const wireVersion = 1

// protocolName implements worker.Protocol.
func protocolName() string {
	p := workerProtocol()
	return fmt.Sprintf("%d.%d.%08x", wireVersion, recordingVersion, ipc.Fingerprint(p.shell, p.node, p.reports, p.notices))
}

// The longest frames, in bytes. The worker's is far above a commit's size, and the node's must hold
// all past bars of a start.
const (
	maxWorkerFrame = 64 << 20
	maxNodeFrame   = 1 << 30
)

// codeRunStart uses a coder of its own for the header, because that changes its coder's instruments.
func codeRunStart(c *coding.Coder, v **runStart) {
	var own coding.Coder
	if c.Reading {
		*v = &runStart{}
		c.Bytes(&own.Buf)
		codeHeader(own.BeginReading(own.Buf), &(*v).header)
	} else {
		codeHeader(&own, &(*v).header)
		c.Bytes(&own.Buf)
	}
	if own.Err != nil {
		c.Failf("%w", own.Err)
	}
	facts := &(*v).runFacts
	coding.Text(c, &facts.Actor)
	coding.Number(c, &facts.LogLevel)
	coding.Sequence(c, &facts.Offered, (*coding.Coder).Bool)
	c.Bool(&facts.ChildSpans)
}

// codeAnyMessage is codeMessage that also keeps the kinds which a recording does not tell apart.
func codeAnyMessage(c *coding.Coder, m *Message) {
	coding.Number(c, &m.kind)
	if tagOf[m.kind] == 0 {
		coding.Number(c, &m.seq)
	} else {
		codeMessage(c, m)
	}
}

func codeInput(c *coding.Coder, in *input) {
	codeAnyMessage(c, &in.message)
	coding.Number(c, &in.at.Wall)
	coding.Number(c, &in.at.Instant)
	coding.Number(c, &in.timer)
	coding.Sequence(c, &in.room, coding.Number[int])
	if c.Present(in.view.readAt != 0) {
		codeView(c, &in.view)
	}
	coding.Number(c, &in.delay)
}

func codeView(c *coding.Coder, v *instrumentView) {
	c.Instrument(&v.instrument)
	coding.Number(c, &v.readAt)
	codeQuote(c, &v.quote)
	c.Bool(&v.quoted)
	codeGate(c, &v.gate)
	coding.Number(c, &v.sizeLimit)
	c.Bool(&v.limited)
	c.Notional(&v.minValue)
	codeExitTerms(c, &v.terms)
}

// hasTick reports whether m holds a quote, a trade or a bar.
func (m *Message) hasTick() bool {
	return m.kind == gotQuote || m.kind == gotTrade || m.kind == gotMid || m.kind == gotBar
}

// allRoutes returns the routes of c in the order of their numbers.
func (c *Config) allRoutes() []Route {
	r := &c.Routing
	first := Route{
		Account: c.Account, Desk: c.Desk, Replace: r.Replace, SetExits: r.SetExits, TIFs: r.TIFs,
		NoWashTrades: r.NoWashTrades, NoReversal: r.NoReversal, StopPasses: r.StopPasses,
	}
	return append([]Route{first}, r.Others...)
}
