package monitoring

import (
	"encoding/json"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// stack is a drill that Prometheus and Alertmanager monitor with the shipped configuration.
type stack struct {
	*alertmanager
	drill            *process
	node, prometheus string // addresses
}

func startStack(t *testing.T, drillFile string) *stack {
	s := &stack{alertmanager: startAlertmanager(t)}
	targets := filepath.Join(t.TempDir(), "targets.json")
	s.drill = start(t, failshut, "drill", "run", drillFile, "--targets", targets)
	s.drill.until(t, "the gate to open", func() bool {
		var groups []struct{ Targets []string }
		if b, err := os.ReadFile(targets); err != nil || json.Unmarshal(b, &groups) != nil {
			return false
		}
		s.node = groups[0].Targets[0]
		_, err := get(s.node + "/gatez")
		return err == nil
	})
	config := edited(t, "prometheus.yml", "127.0.0.1:9093", s.addr, "127.0.0.1:7201", s.node,
		"failshut.rules.yml", shipped(t, "failshut.rules.yml"))
	s.prometheus = serve(t, "prometheus", "--config.file="+config, "--storage.tsdb.path="+t.TempDir())
	return s
}

// query returns the labels and value of each series in the result that is not NaN.
func (s *stack) query(t *testing.T, expr string) (out []string) {
	body, err := get(s.prometheus + "/api/v1/query?query=" + url.QueryEscape(expr))
	check(t, err)
	var response struct {
		Data struct {
			Result []struct {
				Metric map[string]string
				Value  [2]any
			}
		}
	}
	check(t, json.Unmarshal(body, &response))
	for _, r := range response.Data.Result {
		if r.Value[1] != "NaN" {
			out = append(out, fmt.Sprint(r.Metric, r.Value[1]))
		}
	}
	return out
}

func TestDrillPagesAndResolves(t *testing.T) {
	t.Parallel()
	s := startStack(t, "testdata/outage.yaml")
	// The alert must resolve while the node still runs, and not because its series disappeared.
	for _, want := range []string{"/page firing FailshutSessionDown", "/page resolved FailshutSessionDown"} {
		s.drill.until(t, want, func() bool { return slices.Contains(s.notifications(), want) })
	}
	if len(s.query(t, `failshut:slo_burn:rate5m{slo="gate-availability"} > 14.4`)) == 0 {
		t.Error("the outage did not raise the burn rate")
	}
	t.Logf("notifications: %q", s.notifications())
	<-s.drill.done
	check(t, s.drill.err)
}

// The latency objectives apply, so this test needs a machine that is not overloaded.
func TestHealthyRunIsQuietAndFillsDashboard(t *testing.T) {
	t.Parallel()
	s := startStack(t, "testdata/healthy.yaml")
	// 30 scrapes take longer than any page is held back.
	s.drill.until(t, "30 scrapes", func() bool { return len(s.query(t, "sum_over_time(up[1h]) >= 30")) > 0 })
	if fired := s.query(t, `last_over_time(ALERTS{alertstate="firing"}[1h])`); len(fired)+len(s.notifications()) > 0 {
		t.Errorf("fired %q and sent %q, want nothing", fired, s.notifications())
	}
	t.Logf("pending: %q", s.query(t, "ALERTS"))
	t.Log(run(t, "", failshut, "slo", "status", "--addr", "http://"+s.node))

	rules, err := get(s.prometheus + "/api/v1/rules")
	check(t, err)
	if strings.Contains(string(rules), `"health":"err"`) {
		t.Errorf("a rule failed: %s", rules)
	}
	metrics, err := get(s.node + "/metrics")
	check(t, err)
	run(t, string(metrics), program(t, "promtool"), "check", "metrics")
	for _, expr := range dashboardQueries(t) {
		if len(s.query(t, expr)) == 0 {
			t.Errorf("no data for dashboard query %s", expr)
		}
	}
}

// dashboardQueries returns the queries of all panels and variables, expanded as Grafana would.
func dashboardQueries(t *testing.T) (out []string) {
	b, err := os.ReadFile(edited(t, "grafana-dashboard.json", "$job", "failshut", "$instance", ".*", "$__rate_interval", "1m"))
	check(t, err)
	var dashboard struct {
		Panels     []struct{ Targets []struct{ Expr string } }
		Templating struct{ List []struct{ Query string } }
	}
	check(t, json.Unmarshal(b, &dashboard))
	for _, panel := range dashboard.Panels {
		for _, target := range panel.Targets {
			out = append(out, target.Expr)
		}
	}
	if len(out) == 0 {
		t.Fatal("the dashboard has no queries")
	}
	for _, variable := range dashboard.Templating.List {
		if args, ok := strings.CutPrefix(variable.Query, "label_values("); ok {
			out = append(out, args[:strings.LastIndex(args, ",")])
		}
	}
	return out
}
