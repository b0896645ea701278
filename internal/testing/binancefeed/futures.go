package binancefeed

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/failshut/failshut/feeds/feedtest"
	"github.com/failshut/failshut/market"
)

// Futures is a USD-M market or, if Inverse is set, a COIN-M market, with the prices of [Synthetic].
type Futures struct {
	Symbol  market.Symbol
	Inverse bool
}

// Frames returns n frames. Their update IDs are not consecutive, as on the real venue.
func (f Futures) Frames(n int) [][]byte {
	frames := Synthetic(n).Frames
	for i, frame := range frames {
		id := 101 + i/2
		frames[i] = []byte(strings.NewReplacer(
			"btcusdt@trade", strings.ToLower(string(f.Symbol))+"@aggTrade", "btcusdt", strings.ToLower(string(f.Symbol)),
			"BTCUSDT", string(f.Symbol), `"trade"`, `"aggTrade"`, `,"M":true`, "",
			fmt.Sprintf(`"U":%d,"u":%[1]d`, id), fmt.Sprintf(`"U":%d,"u":%d,"pu":%d`, 10*id-3, 10*id, 10*id-10),
		).Replace(string(frame)))
	}
	return frames
}

// Venue returns a new venue at the start of the frames. Like Binance, it accepts a subscription on
// the wrong path and then sends nothing.
func (f Futures) Venue() feedtest.Venue {
	b, api := Synthetic(0).book(), "/fapi/v1"
	if f.Inverse {
		api = "/dapi/v1"
	}
	return feedtest.Venue{
		Frame: b.apply,
		Connect: func(c *feedtest.Client) {
			streams := strings.Split(c.Request.URL.Query().Get("streams"), "/")
			c.Subscribe(func(frame []byte) bool {
				named := func(s string) bool { return bytes.HasPrefix(frame, []byte(`{"stream":"`+s+`"`)) }
				return c.Request.URL.Path == f.path(frame) && slices.ContainsFunc(streams, named)
			})
		},
		HTTP: func(w http.ResponseWriter, r *http.Request) {
			switch {
			case r.URL.Path == api+"/exchangeInfo":
				_, _ = fmt.Fprintf(w, futuresInfo, f.Symbol)
			case r.URL.Path == api+"/depth" && r.URL.Query().Get("symbol") == string(f.Symbol):
				_ = json.NewEncoder(w).Encode(b.snapshot(1000))
			default:
				http.NotFound(w, r)
			}
		},
	}
}

func (f Futures) path(frame []byte) string {
	switch {
	case f.Inverse:
		return "/stream"
	case IsDepth(frame):
		return "/public/stream"
	}
	return "/market/stream"
}

// futuresInfo has the fields of both markets.
const futuresInfo = `{"symbols":[{"symbol":"%s","status":"TRADING","contractStatus":"TRADING","contractSize":100,
"baseAsset":"BTC","quoteAsset":"USD","filters":[{"filterType":"PRICE_FILTER","tickSize":"0.10"},
{"filterType":"LOT_SIZE","minQty":"0.001","maxQty":"1000","stepSize":"0.001"}]}]}`
