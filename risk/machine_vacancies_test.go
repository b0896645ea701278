package risk

import (
	"testing"
	"time"
)

// vacancyLog applies one log to the vacancy records of several processes.
type vacancyLog struct {
	*bench
	processes map[string]*vacancies
}

func newVacancyLog(t *testing.T) *vacancyLog {
	l := &vacancyLog{newBench(t), map[string]*vacancies{"n1": {leads: 1}, "n2": {}, "n3": {}}}
	l.at(0, "n1", &hello{"n1", "10", 1, 1, []string{"A"}, "", CommandVersion})
	l.at(0, "n2", &hello{"n2", "20", 1, 1, nil, "", CommandVersion})
	l.at(0, "n3", &hello{"n3", "30", 1, 1, nil, "", CommandVersion})
	return l
}

func (l *vacancyLog) at(second int64, node string, c body) {
	l.t.Helper()
	l.want(resOK, c)
	for id, v := range l.processes {
		v.applied(l.ledger, header{actor: node, at: second * int64(time.Second)}, c, id)
	}
}

func (l *vacancyLog) renew(second int64, node string) {
	l.t.Helper()
	l.at(second, node, &syncUp{node: node, inc: l.nodes[node].inc, seq: l.nodes[node].seq + 1, sentTerm: l.term, want: true})
}

func (l *vacancyLog) elect(second int64, node string) {
	l.t.Helper()
	l.term++
	l.processes[node].leads = l.term
	l.at(second, node, &termOpen{l.term, node})
}

func (l *vacancyLog) check(node string, latest, counted time.Duration, vacant bool) {
	l.t.Helper()
	if got, want := l.processes[node].accounts["A"].Vacancy, (Vacancy{"A", vacant, latest * time.Second, counted * time.Second}); got != want {
		l.t.Errorf("%s has %+v, want %+v", node, got, want)
	}
}

func TestLeadersShareVacancyFromLastLease(t *testing.T) {
	l := newVacancyLog(t)
	l.renew(10, "n1")
	l.elect(12, "n2")
	l.at(13, "n2", &orphan{"n1", l.nodes["n1"].inc, l.nodes["n1"].seq, "silent"})
	l.renew(3610, "n2")
	l.renew(99999, "n3") // its clock is wrong
	l.check("n2", 3600, 3600, true)
	l.elect(3615, "n3")
	l.at(3620, "n3", &adopt{"A", "n3", l.nodes["n3"].inc, "n1"})
	l.renew(4000, "n3")
	l.check("n1", 3610, 0, false)
	l.check("n2", 3610, 3600, false)
	l.check("n3", 3610, 10, false)

	l.at(4001, "n3", &handOver{account: "A", inc: l.nodes["n3"].inc, taken: l.accounts["A"].taken, to: "n2", toInc: l.nodes["n2"].inc})
	l.check("n3", 0, 10, false)
	if since := l.processes["n2"].accounts["A"].since; since != 0 {
		t.Errorf("after a planned move, the new owner counts an outage from %s", time.Duration(since))
	}
}

func TestRestartCountsOnlyItsOwnVacancy(t *testing.T) {
	l := newVacancyLog(t)
	l.processes["n1"].leads = 0 // it replays what earlier processes wrote
	l.renew(10, "n1")
	l.at(15, "n1", &hello{"n1", "10", 2, 2, []string{"A"}, "", CommandVersion})
	l.renew(20, "n1")
	l.elect(80, "n1")
	l.at(81, "n1", &hello{"n1", "10", 3, 3, []string{"A"}, "", CommandVersion})
	l.check("n1", 61, 61, false)

	l.ledger.at, l.processes["n1"] = 100*int64(time.Second), &vacancies{}
	l.processes["n1"].restored(l.ledger)
	l.term++ // it registers before it opens its term
	l.at(106, "n1", &hello{"n1", "10", 4, 4, []string{"A"}, "", CommandVersion})
	l.elect(107, "n1")
	l.check("n1", 7, 7, false)
}
