package daemon_test

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/failshut/failshut/internal/cli/backtesting"
	"github.com/failshut/failshut/internal/cli/report"
	"github.com/failshut/failshut/internal/testing/nodetest"
	"github.com/failshut/failshut/internal/testing/tier"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
)

// candlesOf returns the candles in a member's HTML report on one symbol: open, high, low, close and position.
func (r *rollout) candlesOf(p *nodetest.Process, query string) (rows []string) {
	r.t.Helper()
	path := filepath.Join(r.t.TempDir(), "report.html")
	if _, _, err := backtesting.Live(backtesting.LiveOptions{Report: path, Fetch: r.historyOf(p, query)}); err != nil {
		r.t.Fatal(err)
	}
	page, _ := os.ReadFile(path)
	var charts report.Charts
	data := regexp.MustCompile(`application/json">(.*?)</script>`).FindSubmatch(page)
	if err := json.Unmarshal(data[1], &charts); err != nil || len(charts.Prices) != 1 {
		r.t.Fatalf("%v: %s", err, data[1])
	}
	k := charts.Prices[0].Candles
	for n := range k.Open {
		rows = append(rows, fmt.Sprint(k.Open[n], k.High[n], k.Low[n], k.Close[n], k.Long[n]))
	}
	return rows
}

func TestReportDrawsTheBarsOfTheMarket(t *testing.T) {
	tier.Long(t)
	withRollout(t, false, threeMembers, func(r *rollout) {
		r.deploy([]string{"use: once}", "use: once, bars: 1m}"}, "n3", "n2", "n1")
		r.Pass(time.Until(time.Now().Truncate(time.Minute).Add(time.Minute)))
		from := time.Now().UTC().Format(time.RFC3339)
		minute := func(prices ...market.Price) {
			end := time.Now().Truncate(time.Minute).Add(time.Minute)
			for _, price := range prices {
				r.Pass(5 * time.Second)
				r.move(r.b, price*dollar)
			}
			r.Pass(time.Until(end))
		}
		minute(100, 102, 99, 101)
		r.Pass(5 * time.Second)
		r.manual.Do(r.Cluster, func(c *strategy.Context) { c.Buy(r.b, 3*share) })
		r.expect(r.b, "holds 3")
		minute(101, 104, 100, 103)
		minute(103, 105, 98, 102)
		r.Pass(20 * time.Second)
		const want = "100 102 99 101 0; 101 104 100 103 3; 103 105 98 102 3; "
		r.reportNow(r.owner(), "") // its server answers the other members
		for _, p := range r.Running() {
			if got := strings.Join(r.candlesOf(p, "strategy=manual&from="+from), "; "); !strings.HasPrefix(got, want) {
				t.Errorf("%s: candles %s, want them to start with %s", p.ID, got, want)
			}
		}
	})
}
