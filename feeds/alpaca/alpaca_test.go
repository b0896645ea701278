package alpaca

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/feeds/feedtest"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/secret"
)

const testKeyID, testSecret = "PKTESTKEYID", "test-secret-key"

func setKey(t *testing.T) {
	t.Setenv("APCA_API_KEY_ID", testKeyID)
	t.Setenv("APCA_API_SECRET_KEY", testSecret)
}

// venue accepts only the messages that Alpaca documents, in their order.
func venue() feedtest.Venue {
	authenticated := map[*feedtest.Client]bool{}
	return feedtest.Venue{
		Connect: func(c *feedtest.Client) {
			if c.Request.URL.Path == "/v2/sip" {
				c.Send([]byte(`[{"T":"success","msg":"connected"}]`))
			}
		},
		Message: func(c *feedtest.Client, message []byte) {
			var m struct {
				Action, Key, Secret      string
				Quotes, Trades, Statuses []string
			}
			want := []string{"ACME", "PNNY"}
			switch err := json.Unmarshal(message, &m); {
			case err == nil && m.Action == "auth" && m.Key == testKeyID && m.Secret == testSecret:
				authenticated[c] = true
				c.Send([]byte(`[{"T":"success","msg":"authenticated"}]`))
			case authenticated[c] && m.Action == "subscribe" && slices.Equal(m.Quotes, want) && slices.Equal(m.Trades, want) && slices.Equal(m.Statuses, want):
				c.Send([]byte(`[{"T":"subscription","quotes":["ACME","PNNY"],"trades":["ACME","PNNY"],"statuses":["ACME","PNNY"]}]`))
				c.Subscribe(nil)
			default:
				c.Send([]byte(`[{"T":"error","code":400,"msg":"invalid syntax"}]`))
			}
		},
		HTTP: func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path != "/v2/stocks/quotes/latest" || r.Header.Get("APCA-API-SECRET-KEY") != testSecret {
				w.WriteHeader(http.StatusForbidden)
				_, _ = fmt.Fprintf(w, `{"message":"forbidden for %s"}`, r.Header.Get("APCA-API-SECRET-KEY"))
				return
			}
			_, _ = fmt.Fprint(w, `{"quotes":{"ACME":{"bp":41,"bs":1,"ap":41.1,"as":1},"PNNY":{"bp":0.31,"bs":1,"ap":0.3125,"as":1}}}`)
		},
	}
}

func configure(d feeds.Driver, s *feedtest.Server) {
	o := d.(*Options)
	o.Source, o.StreamURL, o.RESTURL, o.Timing.Reconnect = "sip", s.WebSocketURL+"/v2", s.URL+"/v2", time.Millisecond
}

func TestConformance(t *testing.T) {
	setKey(t)
	var frames [][]byte
	for n := 10; n < 50; n++ {
		frames = append(frames, fmt.Appendf(nil, `[{"T":"q","S":"ACME","bp":41.%d,"bs":%[1]d,"ap":42.%[1]d,"as":7,"c":["R"],"t":"2026-03-02T14:30:%[1]dZ"},`+
			`{"T":"t","S":"ACME","p":42,"s":1,"c":["@"]},{"T":"q","S":"PNNY","bp":0.30%[1]d,"bs":900,"ap":0.31%[1]d,"as":800,"c":["R"]}]`, n))
	}
	at := func(price market.Price, shares market.Qty) feeds.Level {
		return feeds.Level{Price: price, Qty: shares * market.Unit}
	}
	feedtest.Run(t, feedtest.Suite{
		Adapter: Adapter(), Configure: configure, Venue: venue, Frames: frames,
		Want: map[market.Symbol]feedtest.Top{
			"ACME": {Bid: at(41.49e9, 49), Ask: at(42.49e9, 7)},
			"PNNY": {Bid: at(0.3049e9, 900), Ask: at(0.3149e9, 800)},
		},
	})
}

func TestInstruments(t *testing.T) {
	setKey(t)
	o, env := &Options{}, feeds.Env{Venue: "ALPACA", Symbols: []market.Symbol{"ACME", "PNNY"}}
	configure(o, feedtest.NewServer(t, venue()))
	list, err := o.Instruments(t.Context(), env)
	if err != nil || list[0].Contract.Tick.String() != "0.01" || list[1].Contract.Tick.String() != "0.0001" {
		t.Errorf("instruments = %+v, %v", list, err)
	}
	t.Setenv("APCA_API_SECRET_KEY", "another-secret")
	if _, err = o.Instruments(t.Context(), env); err == nil || !strings.Contains(err.Error(), "403 Forbidden forbidden for [redacted]") {
		t.Errorf("error with a wrong key = %v", err)
	}
}

func TestServerErrorEndsTheConnectionWithAdvice(t *testing.T) {
	const want = "server error 406 (connection limit exceeded); an account may have only one market data connection"
	if err := inspect([]byte(`[{"T":"error","code":406,"msg":"connection limit exceeded"}]`)); err == nil || err.Error() != want {
		t.Errorf("error = %v, want %s", err, want)
	}
	if err := inspect([]byte(`[{"T":"s","S":"ACME","sc":"H","rm":"error"}]`)); err != nil {
		t.Errorf("a status message gave the error %v", err)
	}
}

func TestEndpoints(t *testing.T) {
	o := Adapter().New().(*Options)
	if o.Validate() != nil || o.Source != "iex" || o.streamURL() != "wss://stream.data.alpaca.markets/v2" || o.restURL() != "https://data.alpaca.markets/v2" {
		t.Errorf("defaults: %s, %s, %s, %v", o.Source, o.streamURL(), o.restURL(), o.Validate())
	}
	if o.StreamURL = "ws://127.0.0.1:9/v2/"; o.restURL() != "http://127.0.0.1:9/v2" {
		t.Errorf("REST URL = %s, want it to follow stream_url", o.restURL())
	}
}

func TestInvalidOptionsAreNamed(t *testing.T) {
	t.Setenv("APCA_API_KEY_ID", "")
	o := &Options{Source: "otc", StreamURL: "ws://feed.example/v2", RESTURL: "ftp://127.0.0.1", SecretKey: secret.Secret{File: "a", Env: "B"}}
	_, errOpen := o.Open(feeds.Env{Symbols: []market.Symbol{"aapl"}})
	err := errors.Join(o.Validate(), errOpen)
	for _, want := range []string{
		`source is "otc"`, "stream_url would send the API key unencrypted", "rest_url is invalid", "secret_key: not a secret reference",
		"key_id: read secret: environment variable APCA_API_KEY_ID", `symbol "aapl"`,
	} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("error lacks %q:\n%v", want, err)
		}
	}
}
