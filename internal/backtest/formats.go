package backtest

import (
	"fmt"
	"slices"
	"strings"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/feeds/binance"
	"github.com/failshut/failshut/feeds/capture"
	"github.com/failshut/failshut/feeds/history"
	"github.com/failshut/failshut/feeds/iex"
	"github.com/failshut/failshut/feeds/itch"
	"github.com/failshut/failshut/feeds/judge"
	"github.com/failshut/failshut/feeds/mold"
)

// recordings lists the built-in recording formats.
var recordings = []history.Format{
	iexFormat("iex-deep10", iex.Transport{Protocol: iex.ProtocolDEEP}, func() feeds.Codec { return iex.NewDeep() }),
	iexFormat("iex-tops16", iex.Transport{Protocol: iex.ProtocolTOPS}, func() feeds.Codec { return iex.NewTops() }),
	{Name: "moldudp64-itch50", Detect: isMoldITCH, Recording: &judge.Format{
		Family: capture.Datagrams, Venue: "NASDAQ",
		New: func(cfg feeds.Config) (feeds.Feed, error) {
			return feeds.NewChannel(cfg, mold.Transport{}, itch.NewCodec(0))
		},
	}},
	{Name: "itch50", Detect: isITCH, Recording: &judge.Format{
		Family: capture.Records, Venue: "NASDAQ", TimeBase: "midnight", Time: itch.TimeOf,
		New: func(cfg feeds.Config) (feeds.Feed, error) { return itch.NewFile(cfg, itch.NewCodec(0)) },
	}},
	binanceFormat(binance.SpotAdapter(), isBinanceSpot),
	binanceFormat(binance.USDMAdapter(), isBinanceUSDM),
	binanceFormat(binance.COINMAdapter(), isBinanceCOINM),
}

// adapterFormat returns the format of the recordings of an adapter that can replay.
func adapterFormat(a feeds.Adapter) history.Format {
	p := a.New().Profile()
	return history.Format{Name: a.Name, Recording: &judge.Format{Family: capture.Lines, Venue: p.Venue, Inverse: p.Inverse, New: a.Replay}}
}

func binanceFormat(a feeds.Adapter, detect func([]byte) bool) history.Format {
	f := adapterFormat(a)
	f.Detect, f.Recording.Time = detect, binance.TimeOf
	return f
}

func iexFormat(name string, t iex.Transport, codec func() feeds.Codec) history.Format {
	return history.Format{
		Name: name,
		Detect: func(datagram []byte) bool {
			_, ok := t.Parse(datagram, new(feeds.Header))
			return ok
		},
		Recording: &judge.Format{
			Family: capture.Datagrams, Venue: "IEX",
			New: func(cfg feeds.Config) (feeds.Feed, error) { return feeds.NewChannel(cfg, t, codec()) },
		},
	}
}

// Formats returns a registry of the given formats, the built-in ones, and the recordings of those
// feed adapters that can replay and have no format of their name.
func Formats(own []history.Format, adapters []feeds.Adapter) (*history.Registry, error) {
	all := slices.Concat(own, recordings)
	for _, a := range adapters {
		if a.Replay != nil && !slices.ContainsFunc(all, func(f history.Format) bool { return f.Name == a.Name }) {
			all = append(all, adapterFormat(a))
		}
	}
	return history.NewRegistry(all...)
}

// orBuiltin returns r, or the built-in formats if r is nil.
func orBuiltin(r *history.Registry) *history.Registry {
	if r == nil {
		r, _ = Formats(nil, nil) // the built-in formats are valid
	}
	return r
}

// FormatOf returns the built-in recording format with the given name.
func FormatOf(name string) (judge.Format, error) { return RecordingFormat(nil, name) }

// RecordingFormat returns the recording format with the given name. The error lists the valid
// names. A nil registry holds the built-in formats.
func RecordingFormat(r *history.Registry, name string) (judge.Format, error) {
	r = orBuiltin(r)
	if f, _ := r.Lookup(name); f.Recording != nil {
		return *f.Recording, nil
	}
	var names []string
	for _, f := range r.Formats() {
		if f.Recording != nil {
			names = append(names, f.Name)
		}
	}
	slices.Sort(names)
	return judge.Format{}, fmt.Errorf("recording format is %q, want one of %s", name, strings.Join(names, ", "))
}
