package telemetry

import (
	"io"
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/failshut/failshut/internal/telemetry/series"
)

// fetch scrapes m. With an empty encoding, the client asks for gzip and decompresses it.
func fetch(t *testing.T, m *Metrics, accept, encoding string) string {
	t.Helper()
	server := httptest.NewServer(m.Handler())
	defer server.Close()
	req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, server.URL, http.NoBody)
	if err != nil {
		t.Fatal(err)
	}
	req.Header.Set("Accept", accept)
	if encoding != "" {
		req.Header.Set("Accept-Encoding", encoding)
	}
	resp, err := server.Client().Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = resp.Body.Close() }()
	body, err := io.ReadAll(resp.Body)
	if err != nil || resp.Uncompressed != (encoding == "") {
		t.Fatalf("encoding %q: compressed = %v, error = %v", encoding, resp.Uncompressed, err)
	}
	return string(body)
}

func TestOpenMetricsAddsExemplarsToTheSameSeries(t *testing.T) {
	const id = "4bf92f3577b34da6a3ce929d0e0e4736"
	m := newFixture(t).metrics
	m.OrderLatency("A1").Ack.ObserveTraced(700*time.Millisecond, id)
	names := regexp.MustCompile(`(?m)^\w+(\{.*?\})?`)
	want := names.FindAllString(fetch(t, m, "*/*", ""), -1)
	for _, encoding := range []string{"", "identity"} {
		body := fetch(t, m, "application/openmetrics-text;version=1.0.0", encoding)
		exemplar := `failshut_order_ack_seconds_bucket{account="A1",le="1"} 1 # {trace_id="` + id + `"} 0.7 `
		if !strings.Contains(body, exemplar) || !strings.HasSuffix(body, "# EOF\n") {
			t.Errorf("no exemplar or no end marker in:\n%s", body)
		}
		if got := names.FindAllString(body, -1); !slices.Equal(got, want) {
			t.Errorf("series = %q, want %q", got, want)
		}
	}
}

func TestParsedScrapeMatchesSnapshot(t *testing.T) {
	m := New()
	for account, d := range map[string]time.Duration{"A1": 250 * time.Microsecond, "A2": 251 * time.Microsecond} {
		m.OrderLatency(account).TickToOrder.Observe(d)
	}
	parsed, err1 := series.Parse(strings.NewReader(fetch(t, m, "*/*", "")))
	direct, err2 := m.Snapshot()
	if err1 != nil || err2 != nil {
		t.Fatal(err1, err2)
	}
	for _, s := range []series.Snapshot{parsed, direct} {
		if good, total := s.Within("failshut_tick_to_order_seconds", 0.00025); good != 1 || total != 2 {
			t.Errorf("%v of %v within the bound, want 1 of 2", good, total)
		}
	}
	if _, err := series.Parse(strings.NewReader("a 1\nb one\n")); err == nil || !strings.Contains(err.Error(), "line 2") {
		t.Errorf("error = %v, want one for line 2", err)
	}
}
