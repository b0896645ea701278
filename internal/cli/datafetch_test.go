package cli

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/failshut/failshut/internal/cli/command"
	"github.com/failshut/failshut/internal/testing/binancefeed"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/venues/alpaca/alpacatest"
	"github.com/failshut/failshut/venues/venuetest"
)

// fetchRig serves the mocks of both venues on loopback. Each lists ACME.
type fetchRig struct {
	t       *testing.T
	dir     string
	options map[string]string // by feed
	stocks  *alpacatest.Mock
	coins   *binancefeed.Live
	faults  chan http.HandlerFunc // each replaces one response, unless it is nil
}

func newFetchRig(t *testing.T) *fetchRig {
	t.Parallel()
	r, mux, keys := &fetchRig{t: t, dir: t.TempDir(), faults: make(chan http.HandlerFunc, 16)}, http.NewServeMux(), t.TempDir()
	x, err := venuetest.NewExchange(alpacatest.ExchangeConfig())
	if err != nil {
		t.Fatal(err)
	}
	r.stocks, r.coins = alpacatest.New(x), binancefeed.NewLive(x, mux)
	mux.Handle("/v2/", r.stocks)
	mux.HandleFunc("/fapi/v1/klines", func(w http.ResponseWriter, req *http.Request) {
		req.URL.Path = "/api/v3/klines" // futures have the same parameters and rows
		mux.ServeHTTP(w, req)
	})
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		var serve http.HandlerFunc
		select {
		case serve = <-r.faults:
		default:
		}
		if serve == nil {
			serve = mux.ServeHTTP
		}
		serve(w, req)
	}))
	t.Cleanup(server.Close)
	r.write(keys+"/id", alpacatest.KeyID)
	r.write(keys+"/secret", alpacatest.SecretKey)
	r.options = map[string]string{
		"alpaca":       fmt.Sprintf(`{stream_url: "ws://%s/v2", key_id: "file:%s/id", secret_key: "file:%[2]s/secret"}`, server.Listener.Addr(), keys),
		"binance-spot": fmt.Sprintf(`{stream_url: "ws://%s", rest_url: %q}`, server.Listener.Addr(), server.URL),
	}
	r.options["binance-usdm"] = r.options["binance-spot"]
	return r
}

func (r *fetchRig) write(name, text string) {
	if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
		r.t.Fatal(err)
	}
}

func (r *fetchRig) read(name string) string {
	text, _ := os.ReadFile(filepath.Join(r.dir, name)) // a missing file reads as empty
	return string(text)
}

func (r *fetchRig) fetch(feed, flags string, status int, want string, faults ...http.HandlerFunc) {
	r.t.Helper()
	r.fetchSymbols(feed, "--symbols ACME "+flags, status, want, faults...)
}

func (r *fetchRig) fetchSymbols(feed, flags string, status int, want string, faults ...http.HandlerFunc) {
	r.t.Helper()
	for _, f := range faults {
		r.faults <- f
	}
	var out strings.Builder
	args := []string{"data", "fetch", "--feed", feed, "--options", r.options[feed], "--dir", r.dir}
	code := Run(append(args, strings.Fields(flags)...), &out, &out, command.Assets{}, Extensions{})
	if got := out.String(); code != status || !strings.Contains(got, want) || strings.Contains(got, alpacatest.SecretKey) {
		r.t.Fatalf("%s: exit status %d, want %d, no key, and %q in\n%s", flags, code, status, want, got)
	}
}

func respond(status int, body string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Retry-After", "1")
		w.Header().Set("X-RateLimit-Reset", "1")
		http.Error(w, body, status)
	}
}

func cutResponse(w http.ResponseWriter, _ *http.Request) {
	w.Header().Set("Content-Length", "100")
	_, _ = io.WriteString(w, "[]")
}

func TestFetchStocksAcrossASplitAndBacktest(t *testing.T) {
	r := newFetchRig(t)
	session := func(day int, price market.Price) {
		opens := time.Date(2024, time.July, day, 13, 30, 0, 0, time.UTC)
		r.stocks.AddPastTrade("ACME", opens.Add(-time.Second), 1e9, 1000)
		r.stocks.AddPastTrade("ACME", opens, price*1e9, 1000)
		r.stocks.AddPastTrade("ACME", opens.Add(4*time.Hour), (price+2)*1e9, 1000) // July 3 closes before this
		r.stocks.AddPastTrade("ACME", opens.Add(390*time.Minute), 999e9, 1000)
	}
	session(1, 100)
	session(2, 104)
	session(3, 108)
	r.fetch("alpaca", "--from 2024-07 --until 2024-07-04t04:00z", 0, "rate limit reached", nil, cutResponse, respond(429, ""))
	before := r.read("ACME-1d-alpaca.csv")
	r.stocks.SplitPastTrades("ACME", 2, 1)
	session(5, 55)
	session(8, 58)
	session(9, 70)
	r.fetch("alpaca", "--from 2024-07-08 --until 2024-07-09T15:00", 0, "as after a split")
	const want = `time,symbol,open,high,low,close,volume
2024-07-01,ACME,50,51,50,51,4000
2024-07-02,ACME,52,53,52,53,4000
2024-07-03,ACME,54,54,54,54,2000
2024-07-05,ACME,55,57,55,57,2000
2024-07-08,ACME,58,60,58,60,2000
`
	if got := r.read("ACME-1d-alpaca.csv"); got != want {
		t.Errorf("got\n%swant\n%s", got, want)
	}
	if r.read("ACME-1d-alpaca.csv.1.bak") != before {
		t.Error("the replaced file was not kept")
	}
	// Ten shares from 54 to 60.
	args := []string{filepath.Join(r.dir, "ACME-1d-alpaca.csv"), "--output", "json"}
	wantBacktest(t, 0, args, `"net_pnl":"60"`, "ACME,buy,10,54,")
	wantBacktest(t, 0, append(args, "--bars", "1d", "--calendar", "XNYS"), `"net_pnl":"60"`)
	r.fetch("alpaca", "--from 2024-07-01 --until 2024-07-03 --bars 4h", 0, "")
	wantBacktest(t, 0, []string{filepath.Join(r.dir, "ACME-4h-alpaca.csv"), "--bars", "4h"}, "ACME,buy,10,52,")
}

func TestFetchCoinsResumesAndBacktests(t *testing.T) {
	const name, flags = "ACME-1m-binance-spot.csv", "--bars 1m --from 2024-01-01 --until 2024-01-03"
	r, want := newFetchRig(t), []byte("time,symbol,open,high,low,close,volume\n")
	for n := range 2880 {
		if at := time.Date(2024, time.January, 1, 0, n, 0, 0, time.UTC); n != 2500 {
			r.coins.AddPastTrade("ACME", at, market.Price(100+n)*1e9, 1000)
			want = fmt.Appendf(want, "%s,ACME,%d,%[2]d,%[2]d,%[2]d,1000\n", at.Format(time.RFC3339), 100+n)
		}
	}
	r.fetch("binance-spot", flags, 1, "repeat the command to resume", nil, nil, cutResponse, respond(400, ""))
	if r.read(name) != "" {
		t.Fatal("an incomplete file was published")
	}
	draft := r.read("." + name + ".part")
	r.write(filepath.Join(r.dir, "."+name+".part"), draft[:len(draft)-2]) // as after a kill
	r.fetch("binance-spot", flags, 0, "no bars after 2024-01-02T09:17:00Z", nil, nil, respond(200, "[]"))
	r.fetch("binance-spot", flags, 0, "resuming after 1996 bars", nil, respond(429, ""))
	r.fetch("binance-spot", flags, 0, "reports no trades: 1")
	if files, _ := os.ReadDir(r.dir); r.read(name) != string(want) || len(files) != 1 {
		t.Fatalf("got %v with %d bytes, want one file with the %d bytes of all bars", files, len(r.read(name)), len(want))
	}
	// Ten coins from 102 to 2979.
	wantBacktest(t, 0, []string{filepath.Join(r.dir, name), "--output", "json"}, `"net_pnl":"28770"`, "ACME,buy,10,102,")
}

func TestFetchCompletesItsLastBar(t *testing.T) {
	const flags = "--bars 10m --from 2024-01-01 --until 2024-01-01T00:20"
	const want = `time,symbol,open,high,low,close,volume
2024-01-01T00:00:00Z,ACME,100,101,100,101,2
2024-01-01T00:10:00Z,ACME,102,103,102,103,2
`
	r := newFetchRig(t)
	for n := range 4 { // the venue supplies its five-minute bars one by one
		r.coins.AddPastTrade("ACME", time.Date(2024, time.January, 1, 0, 5*n, 0, 0, time.UTC), market.Price(100+n)*1e9, 1)
		r.fetch("binance-usdm", flags, 0, "")
	}
	r.fetch("binance-usdm", flags, 1, "fewer bars than the file has", nil, respond(200, "[]"))
	if got := r.read("ACME-10m-binance-usdm.csv"); got != want {
		t.Errorf("got\n%swant\n%s", got, want)
	}
}

func TestFetchExtendsAResavedFile(t *testing.T) {
	const name = "ACME-1d-alpaca.csv"
	const saved = "time,symbol,open,high,low,close,volume\n2024-07-15,ACME,15.5,15.5,15.5,15.5,7\n2024-07-16,ACME,16.5,16.5,16.5,16.5,7\n"
	r := newFetchRig(t)
	for day := 15; day <= 17; day++ {
		r.stocks.AddPastTrade("ACME", time.Date(2024, time.July, day, 15, 0, 0, 0, time.UTC), market.Price(day)*1e9+0.5e9, 7)
	}
	for n, edits := range [][]string{
		{"\n", "\r\n"},
		{"time", "\ufeffTime", "16.5,7\n", "16.5,7"},
		{",", ";", ".5", ",50"},
		{"2024-07-15", "7/15/2024", "2024-07-16", "7/16/2024"},
		{"volume", "volume,note", "7\n", "7,mine\n\n"},
	} {
		text := strings.NewReplacer(edits...).Replace(saved)
		r.write(filepath.Join(r.dir, name), text)
		r.fetch("alpaca", "--from 2024-07-17 --until 2024-07-18", 0, "resuming after 1 bars")
		if got := r.read(name); got != saved+"2024-07-17,ACME,17.5,17.5,17.5,17.5,7\n" || r.read(fmt.Sprintf("%s.%d.bak", name, n+1)) != text {
			t.Errorf("%q became %q, want three bars and a backup", text, got)
		}
	}
}

func TestFetchContinuesAfterASymbolWithoutBars(t *testing.T) {
	const flags = "--symbols AAA,ACME --from 2024-07-01 --until 2024-07-02"
	r, noon := newFetchRig(t), time.Date(2024, time.July, 1, 16, 0, 0, 0, time.UTC)
	r.stocks.AddPastTrade("ACME", noon, 100e9, 1)
	r.coins.AddPastTrade("ACME", noon, 100e9, 1)
	for _, feed := range []string{"alpaca", "binance-spot"} {
		r.fetchSymbols(feed, flags, 1, "AAA")
		r.fetchSymbols(feed, flags+" --output json", 1, `"failed":[{"symbol":"AAA"`)
		if got := r.read("ACME-1d-" + feed + ".csv"); !strings.HasSuffix(got, "2024-07-01,ACME,100,100,100,100,1\n") {
			t.Errorf("%s: the file of the later symbol is %q", feed, got)
		}
	}
	r.fetchSymbols("alpaca", flags, 1, "not fetched: ACME", respond(401, ""))
	r.fetchSymbols("alpaca", flags, 1, "at least 6 requests, which take under a minute")
}

func TestFetchReportsAVolumeThatIsTooLarge(t *testing.T) {
	const flags = "--from 2024-01-01 --until 2024-01-02"
	r, page := newFetchRig(t), respond(200, `[[1704067200000,"1","1","1","1","500000000000.00"]]`)
	r.fetch("binance-spot", flags, 0, "the volume of 1 bars is too large", page, page, page)
	r.fetch("binance-spot", flags+" --output json", 0, `"capped_volumes":1`, page, page, page)
}

func TestFetchEndsBeforeWhatTheFreePlanWithholds(t *testing.T) {
	r := newFetchRig(t)
	r.options["alpaca"] = strings.Replace(r.options["alpaca"], "{", "{source: sip, ", 1)
	r.stocks.AddPastTrade("ACME", time.Date(2024, time.July, 1, 16, 0, 0, 0, time.UTC), 100e9, 1)
	freePlan := func(w http.ResponseWriter, req *http.Request) {
		if end, _ := time.Parse(time.RFC3339, req.FormValue("end")); time.Since(end) < 15*time.Minute {
			respond(403, `{"message":"subscription does not permit querying recent SIP data"}`)(w, req)
		} else {
			r.stocks.ServeHTTP(w, req)
		}
	}
	r.fetch("alpaca", "--from 2024-07-01", 0, "", slices.Repeat([]http.HandlerFunc{freePlan}, 8)...)
	if got := r.read("ACME-1d-alpaca.csv"); !strings.HasSuffix(got, "2024-07-01,ACME,100,100,100,100,1\n") {
		t.Errorf("got the file %q", got)
	}
}

func TestFetchExplainsBadInput(t *testing.T) {
	r := newFetchRig(t)
	r.fetch("alpaca", "", 2, "--from is missing")
	r.fetch("alpaca", "--from tomorrow", 2, `--from is "tomorrow"`)
	r.fetch("alpaca", "--from Today --until yesterday", 2, "before --until")
	r.fetch("alpaca", "--from 2024-02-01 --until 2024-01-01", 2, "before --until")
	r.fetch("alpaca", "--from 2024-01-01 --bars 1w", 2, "up to 1d")
	r.fetch("alpaca", "--from 2024-01-01 --bars 10s", 2, "a multiple of 1m")
	r.fetch("alpaca", "--from 2024-01-01", 1, "no finished bars of ACME")
	r.fetch("alpaca", "--from 2024-01-01", 1, "check the API key", respond(401, `{"message":"`+alpacatest.SecretKey+`"}`))
	r.fetch("binance-spot", "--from 2024-01-01 --symbols AAA", 1, "Invalid symbol")
	for row, want := range map[string]string{"BOLT,1,1,1,1,1": "has bars of BOLT, want bars of ACME", "ACME,1,x,1,1,1": "line 2"} {
		r.write(filepath.Join(r.dir, "ACME-1d-alpaca.csv"), "time,symbol,open,high,low,close,volume\n2024-01-02,"+row+"\n")
		r.fetch("alpaca", "--from 2024-01-01", 1, want)
	}
	r.write(filepath.Join(r.dir, "ACME-1d-alpaca.csv"), "mine\n")
	r.fetch("alpaca", "--from 2024-01-01", 1, "ACME-1d-alpaca.csv: line 1")
	if files, _ := os.ReadDir(r.dir); len(files) != 1 || r.read("ACME-1d-alpaca.csv") != "mine\n" {
		t.Errorf("got %v, want only the user's file, unchanged", files)
	}
}
