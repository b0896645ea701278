package kraken

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"example.com/kraken/internal/mock"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/feeds/feedtest"
	"github.com/failshut/failshut/market"
)

// realRecording returns a snapshot and 300 updates that Kraken sent. They are not in the repository;
// see CONTRIBUTING.md.
func realRecording(t *testing.T) mock.Recording {
	const sum = "71fbb83ed0925a81de2b0a8e287d18e0261584b0e50d2ac1cb88506902ac46ce"
	text, err := os.ReadFile(filepath.Join(os.Getenv("FAILSHUT_DATA"), "../venues/kraken_v2_book.jsonl"))
	if err != nil && os.Getenv("FAILSHUT_DATA_REQUIRED") != "1" {
		t.Skipf("SKIPPED: RECORDING NOT FOUND: %v", err)
	}
	if got := fmt.Sprintf("%x", sha256.Sum256(text)); err != nil || got != sum {
		t.Fatalf("the recording has SHA-256 %s, want %s: %v", got, sum, err)
	}
	return bytes.Split(bytes.TrimSpace(text), []byte("\n"))
}

// events is a feeds.Sink that keeps everything but levels and quotes as text.
type events struct {
	feeds.Discard
	seen []string
}

func (e *events) Trade(t feeds.Trade) {
	e.seen = append(e.seen, fmt.Sprintf("%s %s at %s #%d %s", t.Aggressor, t.Qty, t.Price, t.ID, t.Event.Time().UTC().Format(time.TimeOnly)))
}
func (e *events) State(c feeds.StateChange)   { e.seen = append(e.seen, c.State.String()) }
func (e *events) Status(c feeds.StatusChange) { e.seen = append(e.seen, c.Status.String()) }

// connected returns a feed that has received the given frames.
func connected(t testing.TB, sink feeds.Sink, frames ...[]byte) feeds.Feed {
	f, err := newFeed(feeds.Config{Venue: "KRAKEN", Limits: feeds.DefaultLimits(), Sink: sink})
	if err != nil {
		t.Fatal(err)
	}
	f.Step(1, feeds.Input{Kind: feeds.LineUp})
	f.Step(1, feeds.Input{Kind: feeds.Body, Data: []byte(`{"depth":10,"pairs":[{"symbol":"BTC/USD","status":"online","price_precision":1,"qty_precision":8}]}`)})
	for _, frame := range frames {
		f.Step(1, feeds.Input{Kind: feeds.Packet, Data: frame})
	}
	return f
}

func TestAllRealChecksumsMatch(t *testing.T) {
	if c := connected(t, nil, realRecording(t)...).Desk().Counts; c.ChecksumsOK != 301 || c.ChecksumsBad+c.Malformed+c.Crossed != 0 {
		t.Errorf("got %+v, want 301 matching checksums", c)
	}
}

func TestConformance(t *testing.T) {
	for name, load := range map[string]func(*testing.T) mock.Recording{
		"real": realRecording, "synthetic": func(*testing.T) mock.Recording { return mock.Synthetic(40) },
	} {
		t.Run(name, func(t *testing.T) {
			r := load(t)
			feedtest.Run(t, feedtest.Suite{
				Adapter: Adapter(),
				Configure: func(d feeds.Driver, s *feedtest.Server) {
					o := d.(*Options)
					o.URL, o.Timing.Reconnect = s.WebSocketURL, 5*time.Millisecond
				},
				Venue: r.Venue, Frames: r[1:], IsBook: mock.IsBook, Want: map[market.Symbol]feedtest.Top{"BTC/USD": r.Top()},
			})
		})
	}
}

func TestFrames(t *testing.T) {
	r := mock.Synthetic(2)
	update := func(old, replacement string) string { return strings.Replace(string(r[1]), old, replacement, 1) }
	for _, c := range []struct {
		name, frame, want string
		resync            bool
	}{
		{"trade", string(r[2]), "sell 0.01 at 30001 #1 14:30:00", false},
		{"old trades", strings.Replace(string(r[2]), "update", "snapshot", 1), "", false},
		{"lost update", string(r[3]), "suspect", true},
		{"no checksum", update("checksum", "other"), "suspect", true},
		{"too large", update("0.50000000", "1e10"), "quarantined", false},
		{"not an object", "[]", "suspect", true},
		{"maintenance", `{"channel":"status","type":"update","data":[{"system":"maintenance"}]}`, "halted", false},
		{"new channel", `{"channel":"news","data":7}`, "", false},
	} {
		var sink events
		f := connected(t, &sink, r[0])
		sink.seen = nil
		asked := f.Step(2, feeds.Input{Kind: feeds.Packet, Data: []byte(c.frame)})
		if got := strings.Join(sink.seen, ", "); got != c.want || (len(asked) > 0) != c.resync {
			t.Errorf("%s: got %q and requests %v, want %q", c.name, got, asked, c.want)
		}
	}
}

func TestNumbersAreExact(t *testing.T) {
	for text, want := range map[json.Number]string{
		"29430.2": "29430.2", "4.0": "4", "0.0": "0", "1e-08": "0.00000001", "5.1E-5": "0.000051", "1.5e+3": "1500", "0.100000000000": "0.1",
		"1e-10": "", "1e10": "", "-1": "", "": "", "1e999": "",
	} {
		if got, err := fixed[market.Qty](text); (err != nil) != (want == "") || err == nil && got.String() != want {
			t.Errorf("%s gives %s, %v, want %q", text, got, err, want)
		}
	}
}

func TestRefusedSubscriptionEndsSession(t *testing.T) {
	if err := refusal([]byte(`{"method":"subscribe","success":false,"error":"Currency pair not supported"}`)); err == nil {
		t.Error("got no error")
	}
}

// FuzzFrame checks that no frame causes a panic or leaves a live book with more than its depth.
func FuzzFrame(f *testing.F) {
	r := mock.Synthetic(1)
	for _, frame := range r {
		f.Add(frame)
	}
	f.Fuzz(func(t *testing.T, frame []byte) {
		books := connected(t, nil, r[0], frame).Desk()
		if slices.ContainsFunc(books.Seats(), func(s *feeds.BookState) bool {
			return s.Own() == feeds.Live && max(s.Ladder().Len(market.Buy), s.Ladder().Len(market.Sell)) > 10
		}) {
			t.Error("a live book is too deep")
		}
	})
}
