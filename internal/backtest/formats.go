package backtest

import (
	"fmt"
	"sort"
	"strings"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/feeds/binance"
	"github.com/failshut/failshut/feeds/capture"
	"github.com/failshut/failshut/feeds/iex"
	"github.com/failshut/failshut/feeds/itch"
	"github.com/failshut/failshut/feeds/judge"
	"github.com/failshut/failshut/feeds/mold"
)

// formats lists the recording formats that all commands support.
var formats = []judge.Format{
	{
		Name: "iex-deep10", Family: capture.Datagrams, Venue: "IEX",
		New: func(cfg feeds.Config) (feeds.Feed, error) {
			return feeds.NewChannel(cfg, iex.Transport{Protocol: iex.ProtocolDEEP}, iex.NewDeep())
		},
	},
	{
		Name: "iex-tops16", Family: capture.Datagrams, Venue: "IEX",
		New: func(cfg feeds.Config) (feeds.Feed, error) {
			return feeds.NewChannel(cfg, iex.Transport{Protocol: iex.ProtocolTOPS}, iex.NewTops())
		},
	},
	{
		Name: "moldudp64-itch50", Family: capture.Datagrams, Venue: "NASDAQ",
		New: func(cfg feeds.Config) (feeds.Feed, error) {
			return feeds.NewChannel(cfg, mold.Transport{}, itch.NewCodec(0))
		},
	},
	{
		Name: "itch50", Family: capture.Records, Venue: "NASDAQ", TimeBase: "midnight", Time: itch.TimeOf,
		New: func(cfg feeds.Config) (feeds.Feed, error) { return itch.NewFile(cfg, itch.NewCodec(0)) },
	},
	{
		Name: "binance-spot", Family: capture.Lines, Venue: "BINANCE", Time: binance.TimeOf,
		New: func(cfg feeds.Config) (feeds.Feed, error) { return binance.NewSpot(cfg) },
	},
}

// FormatOf returns the recording format with the given name. The error lists the valid names.
func FormatOf(name string) (judge.Format, error) {
	names := make([]string, 0, len(formats))
	for _, f := range formats {
		if strings.EqualFold(f.Name, name) {
			return f, nil
		}
		names = append(names, f.Name)
	}
	sort.Strings(names)
	return judge.Format{}, fmt.Errorf("recording format is %q, want one of %s", name, strings.Join(names, ", "))
}
