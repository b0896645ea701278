package itch_test

import (
	"slices"
	"testing"
	"time"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/feeds/itch"
	"github.com/failshut/failshut/feeds/itch/itchtest"
	"github.com/failshut/failshut/feeds/mold"
	"github.com/failshut/failshut/market"
)

// blind keeps no book, so that the work of the Channel is left.
type blind struct{ *itch.Codec }

func (blind) Apply(*feeds.BookSet, []byte) {}

// packet is a datagram of messages from first on.
type packet struct {
	first, next uint64
	data        []byte
}

// packed returns a day of messages in datagrams.
func packed(b *testing.B, msgs int) (all [][]byte, packets []packet) {
	b.Helper()
	f := itchtest.NewFlow(1, 100, 50_000)
	f.Apart = true
	all = f.Open()
	for len(all) < msgs {
		m, _, err := f.Step()
		if err != nil {
			b.Fatal(err)
		}
		all = append(all, m)
	}
	for from := 0; from < len(all); {
		p := pack(b, all, uint64(from)+1, uint64(len(all)))
		packets = append(packets, p)
		from = int(p.next) - 1
	}
	return all, packets
}

// pack returns the datagram that begins with message first, and holds no later one than last.
func pack(b *testing.B, all [][]byte, first, last uint64) packet {
	b.Helper()
	session, err := mold.NameSession("TEST")
	if err != nil {
		b.Fatal(err)
	}
	packer, err := mold.NewPacker(session, 1400, first)
	if err != nil {
		b.Fatal(err)
	}
	for n := first; n <= last; n++ {
		full, err := packer.Add(all[n-1])
		if err != nil {
			b.Fatal(err)
		}
		if full != nil {
			return packet{first, n, slices.Clone(full)}
		}
	}
	return packet{first, last + 1, slices.Clone(packer.Flush())}
}

// BenchmarkLines is what a message costs before any book. Each comes on two lines: one is put in sequence, and the other compared with it. Both count.
func BenchmarkLines(b *testing.B) {
	all, packets := packed(b, 400_000)
	var c *feeds.Channel
	b.ReportAllocs()
	for b.Loop() {
		var err error
		c, err = feeds.NewChannel(feeds.Config{Venue: "SIM", Limits: feeds.DefaultLimits(), Offline: true}, mold.Transport{}, blind{itch.NewCodec(0)})
		if err != nil {
			b.Fatal(err)
		}
		for i, p := range packets {
			for line := range 2 {
				c.Step(int64(i), feeds.Input{Kind: feeds.Packet, Line: line, Data: p.data, Recv: start + market.Timestamp(i)})
			}
		}
	}
	report(b, 2*len(all))
	if n := c.Desk().Counts; n.Messages != uint64(len(all)) || n.Gaps+n.Malformed != 0 {
		b.Fatalf("counts = %+v, want %d messages and no gap", n, len(all))
	}
}

// What BenchmarkHeal assumes.
const (
	lost      = 10_000                 // messages, in one piece
	apart     = 5 * time.Microsecond   // between two messages
	roundTrip = 200 * time.Microsecond // to the re-request server
)

// BenchmarkHeal loses messages while 200,000 a second go on, and tells the time from the first that is there behind them until the
// books are live again. The clock is that of the messages, and what the Channel works counts in it: input waits while it does.
func BenchmarkHeal(b *testing.B) {
	all, packets := packed(b, 100_000)
	var took []time.Duration
	for b.Loop() {
		took = append(took, heal(b, all, packets))
	}
	slices.Sort(took)
	b.ReportMetric(took[len(took)/2].Seconds()*1e3, "ms-to-live")
	b.ReportMetric(took[len(took)-1].Seconds()*1e3, "ms-at-most")
	b.ReportMetric(0, "ns/op")
}

func heal(b *testing.B, all [][]byte, packets []packet) time.Duration {
	b.Helper()
	r := newRig(b, func(c *feeds.Config) { c.Offline, c.Requests, c.Sink, c.Applied = false, true, nil, nil })
	clock := time.Duration(1)
	var answers []answer
	work := func(in feeds.Input) {
		began := time.Now()
		out := r.Step(int64(clock), in)
		clock += time.Since(began)
		for _, o := range out {
			if o.Kind == feeds.Request {
				answers = append(answers, answer{clock + roundTrip, pack(b, all, o.From, o.To).data})
			}
		}
	}
	from := uint64(len(all) / 4)
	var since time.Duration
	for _, p := range packets {
		sent := time.Duration(p.next) * apart
		for {
			due := time.Duration(r.Deadline())
			switch {
			case len(answers) > 0 && answers[0].at <= sent:
				clock = max(clock, answers[0].at)
				a := answers[0]
				answers = answers[1:]
				work(feeds.Input{Kind: feeds.Resent, Data: a.data, Recv: start + market.Timestamp(clock)})
				continue
			case due > 0 && due <= sent:
				clock = max(clock, due)
				work(feeds.Input{Kind: feeds.Tick})
				continue
			}
			break
		}
		switch {
		case p.first < from:
		case p.next <= from+lost:
			continue
		case since == 0:
			since = sent
		case r.Desk().State() == feeds.Live:
			return clock - since
		}
		clock = max(clock, sent)
		work(feeds.Input{Kind: feeds.Packet, Data: p.data, Recv: start + market.Timestamp(clock)})
	}
	b.Fatalf("%s at the end, counts = %+v", r.Desk().State(), r.Desk().Counts)
	return 0
}

// answer is a datagram of the re-request server on its way.
type answer struct {
	at   time.Duration
	data []byte
}
