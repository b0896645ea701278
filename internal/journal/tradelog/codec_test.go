package tradelog

import (
	"encoding/hex"
	"errors"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/failshut/failshut/internal/util/activity"
	"github.com/failshut/failshut/market"
)

func sampleRecords() (all []Record, encoded []byte) {
	key := Key{"A1", "s1", market.MustListed("SIM", "ACME")}
	books := Books{Account: "A1", Point: Point{1, 2}, At: 3, Restated: true, owned: true}
	withPosition := books
	withPosition.Positions = []Position{{Key: key, Inventory: market.Opened(4, 5)}}
	all = []Record{
		&withPosition, &head{books, true}, &Mark{1, key.Instrument, 2, 3}, &listing{Contract{"USD", 1, 2}, key.Instrument},
		&Execution{
			Fill{key, 1, "o", "x", -2, 3, market.NotionalFromWords(-1, 4), Inferred, true, "stop", 5, 6, 7, nil},
			Point{1, 4},
			9, true,
		},
		&Restatement{Split{key, 1, 2, 3, 4, 0}, Point{5, 6}},
		&Lapse{key, 1, market.Sell, 2, "why", 3}, &Outage{"A1", 1, 2, "m", "r"},
	}
	var c coder
	for _, r := range all {
		encoded = c.appendRecord(encoded, r)
	}
	return all, encoded
}

const storedFrame = "" +
	"46535401cc3bd1b4cf000000010000000000000002000000000000000300000000000000020241313a010206010101027331" +
	"0841434d454053494d0500000000000000000000000000000014000000000000000000000000000000000000000000000008" +
	"024131070102060101000106000c0841434d454053494d02040607000f0841434d454053494d035553440204010241312302" +
	"73310841434d454053494d0104120201016f017803060a0c0e0104030473746f700103024131120273310841434d45405349" +
	"4d05060204060804024131140273310841434d454053494d020204037768790305024131060204016d0172"

func TestStoredFrameIsReadAfterDamage(t *testing.T) {
	want, records := sampleRecords()
	if got := hex.EncodeToString(appendFrame(nil, cursor{1, 2, 3}, records)); got != storedFrame {
		t.Fatalf("the format has changed: %s", got)
	}
	frame, _ := hex.DecodeString(storedFrame)
	var got []Record
	damaged := readFrames(append(frame[:50:50], frame...), func(_ cursor, records []byte) {
		var c coder
		for e, err := range eachEncoded(records) {
			if err != nil {
				break
			}
			r, err := c.decode(e)
			if err != nil {
				t.Fatal(err)
			}
			got = append(got, r)
		}
	})
	if !damaged || !reflect.DeepEqual(got, want) {
		t.Errorf("got %v, %+v; want damage and %+v", damaged, got, want)
	}
}

func TestStoredFormOfACharge(t *testing.T) {
	var c coder
	charge := &Charge{AssetFee{market.NotionalFromWords(0, 4), "BNB"}, "A1", "o", "x", 1}
	if got, want := hex.EncodeToString(c.appendRecord(nil, charge)), "090241310b016f017802000403424e42"; got != want {
		t.Errorf("the format has changed: got %s, want %s", got, want)
	}
}

func TestQueryRefusesTooManyRecords(t *testing.T) {
	page := make([]byte, fileSize)
	endless := func(r Request) (Page, error) { return Page{page, r.Next + "x"}, nil }
	firm := Firm{Now: 100, Ask: func(r Request) []Part { return []Part{ReadAll(r, endless)} }}
	if _, err := firm.Query(Query{}); !errors.Is(err, ErrTooLarge) {
		t.Errorf("got %v, want %v", err, ErrTooLarge)
	}
	for _, want := range []string{"each member's copy", "select a shorter period or one account"} {
		if !strings.Contains(ErrTooLarge.Error(), want) {
			t.Errorf("the refusal lacks %q", want)
		}
	}
}

func TestQueryOfOneAccountSucceedsIfTheFirmIsTooLarge(t *testing.T) {
	page := make([]byte, fileSize)
	read := func(r Request) (Page, error) {
		if r.Account == "A1" {
			return Page{}, nil
		}
		return Page{page, r.Next + "x"}, nil
	}
	ask := func(r Request) []Part { return []Part{ReadAll(r, read)} }
	firm := Firm{Now: 100, Day: func(int64) int64 { return 0 }, Ask: ask}
	if _, err := firm.Query(Query{Account: "A1"}); err != nil {
		t.Error(err)
	}
}

func TestQueryLimitsTheSumOfItsMembers(t *testing.T) {
	const unknownKind = 100
	page := append([]byte{unknownKind, 0, 0x80, 0x80, 0x40}, make([]byte, 1<<20)...)
	fifty := func(r Request) (Page, error) {
		if len(r.Next) == 49 {
			return Page{Records: page}, nil
		}
		return Page{page, r.Next + "x"}, nil
	}
	for members, want := range map[int]error{2: nil, 3: ErrTooLarge} {
		firm := Firm{Now: 100, Day: func(int64) int64 { return 0 }, Ask: func(r Request) (parts []Part) {
			for range members {
				parts = append(parts, ReadAll(r, fifty))
			}
			return parts
		}}
		if _, err := firm.Query(Query{}); !errors.Is(err, want) {
			t.Errorf("%d members with 50 MiB each: got %v, want %v", members, err, want)
		}
	}
}

func TestTimeSinceABackupIsAGapAndNoOutage(t *testing.T) {
	outage := func(from, to market.Timestamp, reason string) *Outage {
		return &Outage{"A1", from, to, "CLOSED", reason}
	}
	a := &account{outages: []*Outage{
		outage(1, 5, activity.NoOwner), outage(12, 15, "HALTED"), outage(20, 52, activity.NoOwner),
		outage(70, 80, activity.NoOwner),
	}}
	h := &History{To: 100}
	h.addActivity(a, []Gap{{"A1", 10, 50, gapTakeover}, {"A1", 60, 90, gapMissing}}, nil)
	want := []Outage{*a.outages[0], *a.outages[1], *outage(50, 52, activity.NoOwner), *a.outages[3]}
	if !slices.Equal(h.Outages, want) {
		t.Errorf("got %+v, want %+v", h.Outages, want)
	}
}

// FuzzRead takes its input as a file, and as the answer of two members.
func FuzzRead(f *testing.F) {
	_, records := sampleRecords()
	f.Add(records)
	f.Add(appendFrame(nil, cursor{}, records))
	f.Fuzz(func(t *testing.T, input []byte) {
		part := Part{Pages: [][]byte{input}}
		readFrames(input, func(_ cursor, records []byte) { part.Pages = append([][]byte{records}, part.Pages...) })
		day := func(at int64) int64 { return at - at%10 }
		ask := func(Request) []Part {
			return []Part{{Pages: slices.Clone(part.Pages)}, {Pages: slices.Clone(part.Pages)}}
		}
		firm := Firm{Now: 100, Day: day, Ask: ask}
		h, err := firm.Query(Query{})
		if err != nil {
			return
		}
		for _, g := range h.Gaps {
			if g.From < h.From || g.To > h.To || g.From >= g.To {
				t.Errorf("the gap %+v is outside the period from %d to %d", g, h.From, h.To)
			}
		}
	})
}
