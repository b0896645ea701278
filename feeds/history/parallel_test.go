package history_test

import (
	"io"
	"runtime"
	"testing"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/feeds/capture"
	"github.com/failshut/failshut/feeds/history"
	"github.com/failshut/failshut/feeds/judge"
)

func TestOnlyACustomFormatOfRowsLimitsTheCores(t *testing.T) {
	noFeed := func(feeds.Config) (feeds.Feed, error) { return nil, io.EOF }
	recording := history.Format{Name: "packets", Recording: &judge.Format{Family: capture.Datagrams, Venue: "SIM", New: noFeed}}
	rows := history.Format{Name: "rows", Open: func(io.Reader) (history.Decoder, error) { return nil, io.EOF }}
	for _, c := range []struct {
		format history.Format
		want   int
	}{{recording, runtime.GOMAXPROCS(0)}, {rows, 1}} {
		formats, err := history.NewRegistry(c.format)
		if err != nil {
			t.Fatal(err)
		}
		if got := (history.Options{Formats: formats}).Cores(); got != c.want {
			t.Errorf("with the format %s: %d cores, want %d", c.format.Name, got, c.want)
		}
	}
}
