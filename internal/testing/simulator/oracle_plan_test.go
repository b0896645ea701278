package simulator

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/failshut/failshut/internal/node/redeploy"
)

// The times of the step of plannedRecord.
const (
	stopped   = 2 * time.Minute
	restarted = 150 * time.Second
)

// plannedRecord is cleanRecord with a restart that keeps the stop and the state, as its plan says.
func plannedRecord() *Record {
	r := cleanRecord()
	withRedeploy(r, NewSetting)
	r.Programs[0].Saved = true
	r.Starts = append(r.Starts, start{At: restarted, Strategy: "s1", Restored: true, Entered: [symbolCount]time.Duration{entered}})
	row := redeploy.Row{Strategy: "s1", Stops: "kept for 10 SAA", State: redeploy.Kept, Trading: "unrestricted"}
	r.Steps = []plannedStep{{At: stopped, Started: restarted, Plans: []redeploy.Report{{Strategies: []redeploy.Row{row}}}}}
	return r
}

func TestPlanOracle(t *testing.T) {
	plan := func(r *Record) *redeploy.Report { return &r.Steps[0].Plans[0] }
	warn := func(r *Record) { plan(r).Risks = []string{"a warning"} }
	notJudged := func(r *Record) { plan(r).Strategies[0].Stops = "not judged for 10 SAA" }
	names := func(order string) func(*Record) {
		return func(r *Record) { plan(r).Cancels = []redeploy.Cancel{{Strategy: "s1", Order: order, Restored: true}} }
	}
	cancel := func(r *Record) { r.Books[0].Orders[1].End = restarted }
	place := func(r *Record) {
		o := r.Books[0].Orders[1]
		o.ID = "again"
		o.Sent = restarted
		o.Begin = restarted
		o.End = exited
		r.Books[0].Orders = slices.Insert(r.Books[0].Orders, 2, o)
		send(r, o)
	}
	offer := func(r *Record) { // in place of the stop
		rule := Rule{On: OnEntryFill, Do: ExitAtLimit, Limit: 400}
		r.Programs[0].Rules[1] = rule
		r.callAt(entered, OnEntryFill).Requests = []request{{Rule: rule, Qty: entryQty, Limit: 104e9}}
		r.Books[0].Orders[1].Stop = 0
		r.Books[0].Orders[1].Limit = 104e9
	}
	fresh := func(r *Record) { r.Starts[1].Restored = false }
	stale := func(r *Record) { r.Starts[1].Entered[0] = 0 }
	discards := func(r *Record) { plan(r).Strategies[0].State = redeploy.Discarded }
	pause := func(d time.Duration) func(*Record) {
		return func(r *Record) {
			r.Views = append(r.Views, view{At: restarted + d, Owned: true, Deployed: true, AllUp: true})
			r.Views[1].Paused = "reduce only"
		}
	}
	drainsFail := func(r *Record) {
		r.Steps = append(r.Steps, plannedStep{At: restarted + time.Minute, Failed: 55 * time.Second, Started: restarted + time.Minute})
	}
	lateStop := func(r *Record) { r.Books[0].Orders[2].Begin += 50 * time.Second }
	harmful := func(r *Record) {
		r.Deploy.Edits = []string{"instruments[0].min_qty=200"}
		r.Steps[0].Refused = map[string]bool{r.Deploy.Edits[0]: false}
	}
	const replacement = "cancel not in the plan, order not in the plan"
	type changes []func(*Record)
	for name, tt := range map[string]struct {
		changes
		want string
	}{
		"as planned":                 {nil, ""},
		"stop replaced":              {changes{cancel, place}, replacement},
		"stop replaced as named":     {changes{cancel, place, names("sell 10 SAA stop 99")}, ""},
		"another stop named":         {changes{cancel, place, names("sell 10 SAA stop 99.5")}, replacement},
		"kept stop beside a warning": {changes{cancel, place, warn}, "cancel not in the plan"},
		"stop that was not judged":   {changes{cancel, place, warn, notJudged}, ""},
		"second stop":                {changes{place}, "order not in the plan"},
		"resting exit replaced":      {changes{offer, cancel, place}, replacement},
		"start without state":        {changes{fresh}, "state loss not in the plan"},
		"start with an old state":    {changes{stale}, "state loss not in the plan"},
		"state discarded as named":   {changes{fresh, discards}, ""},
		"logon":                      {changes{pause(5 * time.Second)}, ""},
		"pause":                      {changes{pause(20 * time.Second)}, "pause not in the plan"},
		"pause during failed drains": {changes{pause(20 * time.Second), drainsFail}, ""},
		"pause after a warning":      {changes{pause(20 * time.Second), warn}, ""},
		"stop restored late": {
			changes{cancel, place, names("sell 10 SAA stop 99"), lateStop}, "stop lost in a redeploy, stop missing",
		},
		"harmful value that passes": {changes{harmful}, "harmful change passes"},
	} {
		t.Run(name, func(t *testing.T) {
			r := plannedRecord()
			for _, change := range tt.changes {
				change(r)
			}
			var kinds []string
			for _, v := range r.Judge() {
				kinds = append(kinds, v.Kind)
			}
			if got := strings.Join(kinds, ", "); got != tt.want {
				t.Errorf("found %v, want %q", r.Judge(), tt.want)
			}
		})
	}
}

func TestKeyCoverageCountsOnlyWhatWasDeployed(t *testing.T) {
	r := plannedRecord()
	r.Deploy.Edits = []string{"orders.ttl=1200ms", "instruments[0].min_qty=200"}
	r.Steps[0].Refused = map[string]bool{r.Deploy.Edits[1]: true}
	var c keyCoverage
	c.add(r)
	r.Steps = nil
	c.add(r)
	if got, want := c.keys["orders.ttl"], (keyCount{deployed: 1, held: 1, strict: 1}); got != want {
		t.Errorf("orders.ttl has %+v, want %+v", got, want)
	}
	if missed := c.missed(); slices.Contains(missed, "orders.ttl") || !slices.Contains(missed, "instruments[].min_qty") {
		t.Errorf("missed %v, want the refused key and not the deployed one", missed)
	}
}
