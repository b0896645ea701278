package bench_test

import (
	"bytes"
	"context"
	"encoding/json"
	"encoding/xml"
	"errors"
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/failshut/failshut/bench"
	"github.com/failshut/failshut/bench/load"
	"github.com/failshut/failshut/internal/testing/soak"
	"github.com/failshut/failshut/internal/testing/tier"
)

func row(system, caseName string, p50 int64) bench.Row {
	return bench.Row{System: system, Case: caseName, P50: &p50, P99: new(2 * p50), Mailboxed: &bench.Mailboxed{Handled: 1}}
}

func voidRow(system, caseName string) bench.Row {
	return bench.Row{System: system, Case: caseName, Mailboxed: &bench.Mailboxed{Handled: 1, Void: []string{"p50", "p99"}}}
}

func TestPercentileBelowNoiseFloorIsMarkedAndChecked(t *testing.T) {
	l, floor := load.NewLatencies(), load.NewLatencies()
	for range 100 {
		l.Record(1000)
		floor.Record(10)
	}
	floor.Record(1_000_000) // one stall: it is the floor of the high percentiles alone
	r := bench.Quote(l, floor)
	if r.P50 == nil || *r.P50 < 999 || *r.P50 > 1001 {
		t.Errorf("p50 = %v, want 1000", r.P50)
	}
	if r.Max == nil || r.P999 == nil || !slices.Equal(r.Void, []string{"p999", "p9999", "max"}) {
		t.Errorf("max = %v, void = %v, want values, and those under the stall listed", r.Max, r.Void)
	}
	if r := bench.Quote(load.NewLatencies(), floor); r.P50 != nil || len(r.Void) != 0 {
		t.Errorf("of nothing, p50 = %v, void = %v, want neither", r.P50, r.Void)
	}
	r.System = "failshut"
	checked, err := bench.JudgeRows([]string{"max<=1000ms", "max<=999ns", "goodput>=0"}, []bench.Row{r})
	if err != nil {
		t.Fatal(err)
	}
	v := bench.Answer{Medians: []bench.Row{r}, Thresholds: checked}.View()
	if v.Rows[0].P99 != "1µs" || v.Rows[0].Max != "1µs*" {
		t.Errorf("row = %+v, want a mark on the maximum and none on p99", v.Rows[0])
	}
	want := []bench.ViewTarget{
		{Text: "max<=1000ms", Got: "1000", Met: "yes"},
		{Text: "max<=999ns", Got: "1000", Met: "no"},
		{Text: "goodput>=0", Got: "not measured", Met: "no"},
	}
	if !slices.Equal(v.Bounds, want) {
		t.Errorf("thresholds = %+v, want %+v", v.Bounds, want)
	}
}

func TestThresholdsOnRows(t *testing.T) {
	medians := []bench.Row{
		row("channel", "slow", 900), row("failshut", "slow", 100), row("failshut", "fast", 300), voidRow("failshut", "void"),
		voidRow("failshut pinned", "slow"), row("failshut", "slow sleeping", 700),
	}
	tests := map[string]struct {
		text  string
		pass  bool
		value float64
		err   string
	}{
		"the worst case counts":                {"p50<=200ns", false, 300, ""},
		"one case":                             {"slow:p50<=200ns", true, 100, ""},
		"a sleeping sender only by name":       {"slow sleeping:p50<=200ns", false, 700, ""},
		"a system":                             {"channel:p50<=1us", true, 900, ""},
		"microseconds as a table shows them":   {"channel:p50<=1µs", true, 900, ""},
		"seconds":                              {"channel:p50>=1s", false, 900, ""},
		"a system and a case":                  {"failshut:fast:p99<=0.6us", true, 600, ""},
		"at least takes the least":             {"p50>=200ns", false, 100, ""},
		"all void is not met":                  {"failshut pinned:p50<=1ms", false, 0, ""},
		"no such case":                         {"absent:p50<=1ms", false, 0, "absent"},
		"no such figure":                       {"speed<=1ms", false, 0, "speed"},
		"no bound":                             {"p50", false, 0, "p50"},
		"too many names":                       {"a:b:c:p50<=1", false, 0, "a:b:c"},
		"a figure that the mode does not have": {"goodput>=0.9", false, 0, ""},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			got, err := bench.JudgeRows([]string{tt.text}, medians)
			if tt.err != "" {
				if !errors.Is(err, bench.ErrThreshold) || !strings.Contains(err.Error(), tt.err) {
					t.Fatalf("error = %v, want ErrThreshold that names %q", err, tt.err)
				}
				return
			}
			if err != nil {
				t.Fatal(err)
			}
			if got[0].Pass != tt.pass || got[0].Value != tt.value {
				t.Fatalf("threshold = %+v, want pass %v at %v", got[0], tt.pass, tt.value)
			}
		})
	}
}

func TestThresholdOfNoRowFailsBeforeAnyRun(t *testing.T) {
	_, err := bench.Mailbox(t.Context(), bench.MailboxConfig{
		Mode: "steady", Rate: 50_000, Duration: time.Millisecond, Runs: 1, Thresholds: []string{"1000/s sleeping:p50<=20us"},
		Progress: func(_, _ int, what string) { t.Errorf("ran %s", what) },
	})
	const want = `"failshut spinning", "protoactor bounded", and the cases are "50000/s", "50000/s sleeping"`
	if !errors.Is(err, bench.ErrThreshold) || !strings.Contains(err.Error(), want) {
		t.Errorf("error = %v, want ErrThreshold and %s", err, want)
	}
}

func TestThresholdShowsAnExactCount(t *testing.T) {
	v := bench.Answer{Thresholds: []bench.Threshold{{Value: 6104}, {Value: 1.2345}}}.View()
	if v.Bounds[0].Got != "6104" || v.Bounds[1].Got != "1.23" {
		t.Errorf("thresholds = %+v, want 6104 and 1.23", v.Bounds)
	}
}

func TestMedianRowAndComparison(t *testing.T) {
	got := bench.Middle([]bench.Row{row("a", "x", 30), voidRow("a", "x"), row("a", "x", 10), row("a", "x", 20), row("a", "x", 40)})
	if got.P50 == nil || *got.P50 != 30 {
		t.Errorf("middle = %v, want 30: a void row counts as slow", got.P50)
	}
	if got := bench.Middle([]bench.Row{voidRow("a", "x"), voidRow("a", "x"), row("a", "x", 1)}); got.P50 != nil {
		t.Errorf("middle = %v, want void: most runs were", *got.P50)
	}
	base := bench.Answer{Medians: []bench.Row{row("a", "x", 100), voidRow("a", "y")}}
	now := bench.Answer{Medians: []bench.Row{row("a", "x", 150), row("a", "y", 1), row("b", "x", 1)}}
	notes := bench.Compare(base, now)
	for i, want := range []string{"1.50 times", "p99 300ns, was 200ns", "nothing to compare", "not in the baseline"} {
		if i >= len(notes) || !strings.Contains(notes[i], want) {
			t.Errorf("notes = %q, want %q at %d", notes, want, i)
		}
	}
	now.Machine.CPU = "another"
	if notes := bench.Compare(base, now); !strings.Contains(notes[0], "another machine") {
		t.Errorf("notes = %q, want a warning of the other machine first", notes)
	}
}

func TestUnmeasuredTargetIsVoid(t *testing.T) {
	for _, target := range bench.Targets("pingpong", []bench.Row{row("channel", "pair", 100), voidRow("failshut", "pair"), voidRow("failshut pinned", "pair"), voidRow("failshut loop", "pair")}) {
		if target.Met != nil || target.Got != nil {
			t.Errorf("%+v, want void", target)
		}
	}
	with := func(v float64) bench.Row {
		r := row("failshut", "pair", int64(100*v))
		r.VsChannel = &v
		return r
	}
	for v, met := range map[float64]bool{0.95: true, 0.96: false} {
		got := bench.Targets("pingpong", []bench.Row{row("channel", "pair", 100), with(v), voidRow("failshut pinned", "pair")})[0]
		if got.Met == nil || *got.Met != met {
			t.Errorf("%.2f times the channel: %+v, want met %v", v, got, met)
		}
	}
}

// Failshut's actors under each load: the books balance, or a run is an error.
func TestEveryLoadOnEveryPlacement(t *testing.T) {
	loads := map[string]func(context.Context, load.Driver, load.Plan) (load.Outcome, error){
		"throughput": load.Throughput, "pingpong": load.PingPong, "steady": load.Steady, "overload": load.Overload, "cancel": load.CancelLane,
		"conflate": load.Conflate, "suspended": load.Suspended,
	}
	for _, where := range []bench.Where{bench.Pool, bench.Pinned, bench.PinnedSpin, bench.OneGoroutine} {
		for mode, run := range loads {
			d := bench.Failshut{Where: where}
			_, err := run(t.Context(), d, load.Plan{
				Senders: 3, Capacity: 100, Keys: 7, Rate: 5000, Pace: load.Poisson, Work: time.Microsecond, Duration: 20 * time.Millisecond,
			})
			refused := where == bench.PinnedSpin && errors.Is(err, load.ErrNoSpareCore)
			if err != nil && !refused {
				t.Errorf("%s, %s: %v", d.Name(), mode, err)
			}
		}
	}
}

// A mailbox that conflates is overloaded like any other, and is behind with no instrument.
func TestConflatingMailboxNeverFallsBehind(t *testing.T) {
	o, err := load.Conflate(t.Context(), bench.Failshut{Conflates: true}, load.Plan{
		Keys: 50, Capacity: 100, Work: 2 * time.Microsecond, Duration: 50 * time.Millisecond,
	})
	if err != nil || o.Behind != 0 || o.Refused != 0 || o.Dropped == 0 {
		t.Errorf("behind %d, refused %d, merged %d, error %v, want 0, 0 and some", o.Behind, o.Refused, o.Dropped, err)
	}
}

func TestEverySizeRunsOnEverySystem(t *testing.T) {
	for _, size := range []int{32, 64, 128, 256, 512, 1024} {
		a, err := bench.Mailbox(t.Context(), bench.MailboxConfig{
			Mode: "pingpong", Duration: time.Millisecond, Runs: 1, Workload: bench.Workload{Size: size},
		})
		if err != nil {
			t.Fatal(err)
		}
		for _, r := range a.Medians {
			// protoactor-go allocates each message, which shows its size.
			if r.Handled == 0 || r.System == "protoactor bounded" && r.BytesPerOp < float64(size)/2 {
				t.Errorf("size %d, %s: handled %d, %.0f bytes each", size, r.System, r.Handled, r.BytesPerOp)
			}
		}
	}
}

func TestConfigErrorsAreListed(t *testing.T) {
	err := bench.MailboxConfig{Mode: "fast", Rate: -1, Runs: 0, Thresholds: []string{"much"}}.Validate()
	for _, want := range []string{"fast", "throughput", "rate = -1", "duration = 0s", "runs = 0", "much"} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("error = %v, want it to name %q", err, want)
		}
	}
}

// Every mode runs, fills what it promises, and can be reported; how fast is not asked.
func TestEveryMode(t *testing.T) {
	tier.Long(t)
	if testing.Short() {
		t.Skip("measures the machine for seconds")
	}
	for mode := range strings.SplitSeq(bench.MailboxModes(), ", ") {
		t.Run(mode, func(t *testing.T) {
			told, runs := 0, soak.N(1, 2)
			a, err := bench.Mailbox(t.Context(), bench.MailboxConfig{
				Mode: mode, Duration: soak.N[time.Duration](50, 120) * time.Millisecond, Warmup: 5 * time.Millisecond, Runs: runs, Seed: 7,
				Thresholds: []string{"allocs_per_op>=0"}, Progress: func(int, int, string) { told++ },
			})
			if err != nil {
				t.Fatal(err)
			}
			if len(a.Runs) != runs*len(a.Medians) || told != len(a.Runs) || len(a.Medians) < 3 {
				t.Errorf("%d runs, %d medians, told %d times", len(a.Runs), len(a.Medians), told)
			}
			if a.Medians[0].System != "channel" || a.Floor == nil || a.Floor.Max <= 0 {
				t.Errorf("first row of %s, floor %+v", a.Medians[0].System, a.Floor)
			}
			for _, r := range a.Medians {
				if r.Handled == 0 && r.Note == "" {
					t.Errorf("%s, %s handled nothing and does not say why", r.System, r.Case)
				}
			}
			var out bytes.Buffer
			if err := json.NewEncoder(&out).Encode(a); err != nil {
				t.Fatal(err)
			}
			var back bench.Answer
			if err := json.Unmarshal(out.Bytes(), &back); err != nil || len(back.Medians) != len(a.Medians) {
				t.Errorf("read back %d medians, error %v", len(back.Medians), err)
			}
			wellFormed(t, a)
		})
	}
}

// wellFormed reads the report as XML and wants nothing in it that a browser would fetch.
func wellFormed(t *testing.T, a bench.Answer) {
	t.Helper()
	var html bytes.Buffer
	if err := a.WriteHTML(&html); err != nil {
		t.Fatal(err)
	}
	for _, fetch := range []string{"http:", "https:", "src=", "@import", "url("} {
		if strings.Contains(html.String(), fetch) {
			t.Errorf("the report has %q: it must stand alone", fetch)
		}
	}
	if strings.Contains(html.String(), "NaN") || strings.Contains(html.String(), "Inf") {
		t.Error("the report plots what is no number")
	}
	d := xml.NewDecoder(&html)
	d.Strict, d.AutoClose, d.Entity = false, append(xml.HTMLAutoClose, "meta"), xml.HTMLEntity
	for {
		_, err := d.Token()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			t.Fatalf("the report is not well-formed: %v", err)
		}
	}
	var hgrm bytes.Buffer
	if err := a.WriteHgrm(&hgrm); err != nil {
		t.Fatal(err)
	}
	if measured := a.Medians[0].P50 != nil; measured && !strings.Contains(hgrm.String(), "#[channel, ") {
		t.Errorf("the .hgrm does not name the channel:\n%.200s", hgrm.String())
	}
}
