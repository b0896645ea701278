package backtest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sort"
	"strings"
	"time"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/feeds/history"
	"github.com/failshut/failshut/internal/util/outside"
	"github.com/failshut/failshut/market"
)

// MessageFile is a file of messages for the strategies.
type MessageFile struct {
	Name  string
	Topic string // of every row of a series; empty for JSON lines
}

// OutsideCounts describes the outside messages of a run.
type OutsideCounts struct {
	Topics   []string // that the strategies accept, sorted
	Given    int      // lines and rows of the files
	InPeriod int      // those that were sent after the warm-up
}

// MessageFiles returns the files that the flags --series and --messages name.
func MessageFiles(series, messages []string) (files []MessageFile, err error) {
	for _, arg := range series {
		topic, name, _ := strings.Cut(arg, "=")
		if topic == "" || name == "" {
			return nil, fmt.Errorf("--series is %q, want TOPIC=FILE, such as rates=rates.csv", arg)
		}
		files = append(files, MessageFile{Name: name, Topic: topic})
	}
	for _, name := range messages {
		files = append(files, MessageFile{Name: name})
	}
	return files, nil
}

// message is one line or row of a MessageFile.
type message struct {
	outside.Message
	at       market.Timestamp
	strategy string // empty for every strategy that accepts the topic
	file     string
	line     int64
}

func (m *message) errorOf(err error) error {
	return &history.Error{File: m.file, Place: fmt.Sprint("line ", m.line), Err: err}
}

// readMessages returns the messages of all files in order of time, and otherwise of files and
// lines.
func readMessages(ctx context.Context, files []MessageFile, o history.Options) (all []message, notices []string, err error) {
	for _, f := range files {
		read := history.ReadMessages
		if f.Topic != "" {
			read = history.ReadSeries
		}
		lines, assumed, err := read(ctx, f.Name, o)
		if err != nil {
			return nil, nil, err
		}
		notices = append(notices, assumed...)
		for _, l := range lines {
			m := outside.Message{Topic: l.Topic, Payload: l.Data, Sender: fmt.Sprintf("%s, line %d", l.File, l.Line)}
			if f.Topic != "" {
				cells := make([]outside.Cell, len(l.Cells))
				for n, c := range l.Cells {
					cells[n] = outside.Cell(c)
				}
				m.Topic, m.Encoding, m.Payload = f.Topic, outside.Row, outside.EncodeRow(cells)
			}
			all = append(all, message{m, l.Time, l.Strategy, l.File, l.Line})
		}
	}
	slices.SortStableFunc(all, func(a, b message) int { return cmp.Compare(a.at, b.at) })
	return all, notices, nil
}

// surveyMessages reads the messages. Their days are those of the market data.
func (d *Data) surveyMessages(ctx context.Context) error {
	o := d.source.Reader
	o.Timezone = d.Zone
	all, notices, err := readMessages(ctx, d.source.Messages, o)
	if late := len(all) - firstAfter(all, d.End); late > 0 {
		notices = append(notices, fmt.Sprintf("%d of %d messages come after the end of the market data, and are not delivered", late, len(all)))
	}
	d.messages, d.Notices = all, slices.Concat(d.Notices, notices)
	return err
}

func firstAfter(all []message, t market.Timestamp) int {
	return sort.Search(len(all), func(n int) bool { return all[n].at > t })
}

// messagePlayer delivers the messages of a run, each at its time and while the node is idle. At one
// instant, the timers, ticks and fills come first, then the messages, and then the bars.
type messagePlayer struct {
	run   *runner
	all   []message // shared with other runs
	next  int
	from  market.Timestamp // earlier messages are warm-up
	alarm *actors.Alarm
	// waited is the last time at which the timers that were due went first, plus one.
	waited market.Timestamp
	takers map[string][]string // the strategies that accept each topic

	lost      int // messages that a strategy missed
	firstLost error
}

// startMessages checks every message against the strategies, and schedules the first.
func (r *runner) startMessages(all []message) (err error) {
	p := &messagePlayer{run: r, all: all, from: r.result.Start, takers: map[string][]string{}}
	for _, s := range r.plan.Strategies {
		for _, topic := range r.node.Port(s.Name).Topics() {
			p.takers[topic] = append(p.takers[topic], s.Name)
		}
	}
	r.result.Outside = OutsideCounts{Topics: slices.Sorted(maps.Keys(p.takers)), Given: len(all)}
	if len(all) == 0 {
		return nil
	}
	heard := map[string]bool{}
	for n := range all {
		if err := p.check(&all[n], heard); err != nil {
			return all[n].errorOf(err)
		}
	}
	r.result.Deaf = slices.DeleteFunc(r.result.Deaf, func(name string) bool { return heard[name] })
	if p.alarm, err = r.sys.NewAlarm(p.play); err != nil {
		return err
	}
	if r.messages = p; r.settings.Until != 0 {
		p.endAt(r.settings.Until - 1)
	}
	p.alarm.Set(0)
	return nil
}

func (p *messagePlayer) receivers(m *message) []string {
	if m.strategy != "" {
		return []string{m.strategy}
	}
	return p.takers[m.Topic]
}

// check returns why m cannot be delivered, and adds its receivers to heard.
func (p *messagePlayer) check(m *message, heard map[string]bool) error {
	names := p.receivers(m)
	for _, name := range names {
		if _, ok := p.run.plan.Strategy(name); !ok {
			return fmt.Errorf("strategy %.100q is not in this run; %s", name, p.listTopics())
		}
		if err := p.run.node.Port(name).Check(m.Message); err != nil {
			return fmt.Errorf("strategy %s: %w", name, err)
		}
		heard[name] = true
	}
	if len(names) == 0 {
		return fmt.Errorf("no strategy accepts the topic %.200q; %s", m.Topic, p.listTopics())
	}
	return nil
}

func (p *messagePlayer) listTopics() string {
	var parts []string
	for _, s := range p.run.plan.Strategies {
		parts = append(parts, s.Name+" accepts "+cmp.Or(strings.Join(p.run.node.Port(s.Name).Topics(), ", "), "none"))
	}
	return strings.Join(parts, "; ")
}

// endAt drops the messages after t. p may be nil, as in the next two methods.
func (p *messagePlayer) endAt(t market.Timestamp) {
	if p != nil {
		p.all = p.all[:max(p.next, firstAfter(p.all, t))]
	}
}

// due reports whether a message is waiting to be delivered now.
func (p *messagePlayer) due() bool {
	return p != nil && p.next < len(p.all) && p.all[p.next].at <= p.run.now()
}

// warn adds a warning to the result if a strategy missed messages.
func (p *messagePlayer) warn() {
	if p != nil && p.lost > 0 {
		p.run.result.Warnings = append(p.run.result.Warnings, fmt.Sprintf("Messages that were not handled: %d. The first: %v.", p.lost, p.firstLost))
	}
}

// play delivers one message if it is due, and schedules the next turn.
func (p *messagePlayer) play() {
	if p.next == len(p.all) {
		return
	}
	m, now := &p.all[p.next], p.run.now()
	h, _ := p.run.channel.(*historyChannel)
	switch {
	case m.at > now:
	case p.waited != now+1, h != nil && h.behind(now):
		p.waited = now + 1
	default:
		p.next++
		p.deliver(m)
	}
	p.alarm.Set(time.Duration(max(m.at, now) - now))
}

func (p *messagePlayer) deliver(m *message) {
	sent := m.Message
	if sent.Past = m.at < p.from; !sent.Past {
		p.run.result.Outside.InPeriod++
	}
	for _, name := range p.receivers(m) {
		done := func(_ outside.Reply, err error) {
			if err == nil || errors.Is(err, outside.ErrReply) { // nobody reads the reply
				return
			}
			if p.lost++; p.lost == 1 {
				p.firstLost = fmt.Errorf("%s, for %s: %w", m.Sender, name, err)
			}
		}
		if err := p.run.node.Deliver(name, sent, done); err != nil {
			done(outside.Reply{}, err)
		}
	}
}

// behind reports whether a row up to now has still to reach the venue.
func (h *historyChannel) behind(now market.Timestamp) bool {
	return !h.ended && h.shown == len(h.bars) && h.row != nil && h.row.Time <= now
}

// endOpens keeps an order that follows a message from filling at an open before that message, which
// the venue allows for an order that is only just late.
func (p *messagePlayer) endOpens(bars []closedBar) {
	for i := range bars {
		if n := firstAfter(p.all[:p.next], bars[i].Start); n < p.next {
			bars[i].series.venue.OpenedBefore(bars[i].Instrument, p.all[n].at)
		}
	}
}
