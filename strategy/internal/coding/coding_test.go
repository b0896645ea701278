package coding

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/failshut/failshut/internal/util/commit"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
)

var acme = market.MustListed("SIM", "ACME")

// sample has a field for each function of the package.
type sample struct {
	number, relative int64
	raw              []byte
	list             []string
	table            map[string]int
	amount           market.Notional
	at               time.Time
	err              error
	intent           risk.Intent
	exits            orders.Exits
	action           market.CorporateAction
}

func codeSample(c *Coder, s *sample) {
	Number(c, &s.number)
	Relative(c, &s.relative, s.number)
	c.Bytes(&s.raw)
	Sequence(c, &s.list, Text[string])
	Table(c, &s.table, strings.Compare, Text[string], Number[int])
	c.Notional(&s.amount)
	c.Time(&s.at)
	c.Error(&s.err)
	c.Intent(&s.intent)
	c.Exits(&s.exits)
	c.Action(&s.action)
}

func fullSample() sample {
	return sample{
		number: math.MinInt64, relative: 7, raw: []byte{0, 255}, list: []string{"a", ""},
		table: map[string]int{"b": -2, "a": 1}, amount: market.NotionalFromWords(3, 4),
		at:  time.Date(2026, 1, 2, 3, 4, 5, 6, time.UTC),
		err: RecordedError{Text: "failed", Wraps: 1},
		intent: risk.Intent{
			Cause: risk.Cause{1}, Account: "A1", Instrument: acme, Side: market.Sell, Type: market.Limit, TIF: market.GTC,
			Qty: 5, Price: 100, ReduceOnly: true, Repeat: true, Amends: risk.Amends{Order: "O1", Of: risk.Cause{2}},
		},
		exits:  orders.Exits{StopLoss: 90, TakeProfit: 110, FromFill: true},
		action: market.CorporateAction{Instrument: acme, NewShares: 2, OldShares: 1},
	}
}

// suspensions is a commit.Log that records the calls of Suspend.
type suspensions struct {
	commit.Log
	reasons []string
}

func (s *suspensions) Suspend(why string, _ bool) { s.reasons = append(s.reasons, why) }

func TestEntryRoundTrip(t *testing.T) {
	for name, want := range map[string]sample{"zero": {}, "full": fullSample(), "empty bytes": {raw: []byte{}}} {
		got, ok := DecodeEntry(&suspensions{}, EncodeEntry("k", &want, codeSample), codeSample)
		if !ok || !reflect.DeepEqual(got, want) {
			t.Errorf("%s: got %+v, %v, want %+v", name, got, ok, want)
		}
	}
}

func TestDamagedEntrySuspendsTheStrategy(t *testing.T) {
	full := fullSample()
	whole := EncodeEntry("k", &full, codeSample).Value
	damaged := [][]byte{append(slices.Clone(whole), 0)}
	for n := 1; n < len(whole); n++ {
		damaged = append(damaged, whole[:n])
	}
	for _, value := range damaged {
		var log suspensions
		got, ok := DecodeEntry(&log, commit.Entry{Key: "k", Value: value}, codeSample)
		if ok || !reflect.DeepEqual(got, sample{}) || !slices.Equal(log.reasons, []string{"the stored entry k is damaged"}) {
			t.Errorf("%d of %d bytes: got %+v, %v and suspensions %q", len(value), len(whole), got, ok, log.reasons)
		}
	}
}

func TestEmptyEntryIsAbsentAndNotDamaged(t *testing.T) {
	var log suspensions
	if _, ok := DecodeEntry(&log, commit.Entry{Key: "k"}, codeSample); ok || len(log.reasons) > 0 {
		t.Errorf("got %v and suspensions %q, want neither", ok, log.reasons)
	}
}

func TestInstrumentIsCodedByIndexOrName(t *testing.T) {
	newCoder := func() *Coder {
		return &Coder{Instruments: []market.Instrument{acme}, Indexes: map[market.Instrument]int{acme: 0}}
	}
	bolt := market.MustListed("SIM", "BOLT")
	for _, tt := range []struct {
		instrument market.Instrument
		bytes      []byte // the first is the zigzag form of 0, 1 or -1
	}{
		{market.Instrument{}, []byte{0}},
		{acme, []byte{2}},
		{bolt, append([]byte{1, byte(len(bolt.String()))}, bolt.String()...)},
	} {
		w, r := newCoder(), newCoder().BeginReading(tt.bytes)
		var got market.Instrument
		w.Instrument(&tt.instrument)
		r.Instrument(&got)
		if !bytes.Equal(w.Buf, tt.bytes) || r.Err != nil || got != tt.instrument {
			t.Errorf("%v: wrote %x, want %x; read %v, %v", tt.instrument, w.Buf, tt.bytes, got, r.Err)
		}
	}
	r := newCoder().BeginReading([]byte{4})
	if r.Instrument(new(market.Instrument)); r.Err == nil {
		t.Error("read the second of one instrument without an error")
	}
}

func TestErrorKeepsItsTextAndSentinels(t *testing.T) {
	original := fmt.Errorf("call: %w", context.Canceled)
	got, _ := DecodeEntry(&suspensions{}, EncodeEntry("k", &sample{err: original}, codeSample), codeSample)
	if !errors.Is(got.err, context.Canceled) || errors.Is(got.err, context.DeadlineExceeded) ||
		got.err.Error() != original.Error() {
		t.Errorf("got %#v, want the equivalent of %q", got.err, original)
	}
}

// No input may cause a panic, and a value that was read must survive another round trip.
func FuzzDecodeEntry(f *testing.F) {
	for _, s := range []sample{{}, fullSample()} {
		f.Add(EncodeEntry("k", &s, codeSample).Value)
	}
	f.Fuzz(func(t *testing.T, value []byte) {
		// A frame of the current version has more fields than an entry, and instruments by index.
		frame := Coder{Instruments: []market.Instrument{acme}}
		codeSample(frame.BeginReading(value), new(sample))

		var log suspensions
		first, ok := DecodeEntry(&log, commit.Entry{Key: "k", Value: value}, codeSample)
		if damaged := !ok && len(value) > 0; damaged != (len(log.reasons) == 1) {
			t.Fatalf("ok is %v, but the suspensions are %q", ok, log.reasons)
		}
		if !ok {
			return
		}
		entry := EncodeEntry("k", &first, codeSample)
		second, ok := DecodeEntry(&log, entry, codeSample)
		if again := EncodeEntry("k", &second, codeSample); !ok || !bytes.Equal(again.Value, entry.Value) {
			t.Fatalf("%x became %x, ok %v", entry.Value, again.Value, ok)
		}
	})
}
