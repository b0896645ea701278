package risk

import (
	"strings"
	"testing"

	"github.com/failshut/failshut/internal/util/fitness"
	"github.com/failshut/failshut/internal/util/records"
)

// n1 has failed, and n2 is not fit.
func TestSuccessionRanksCopiesAndThenFitness(t *testing.T) {
	noFeed, noStrategy := fitness.Report{Feeds: []string{"itch"}}, fitness.Report{Strategies: []string{"s"}}
	for _, c := range []struct {
		n2      fitness.Report
		copies  string
		n3Reads uint64
		want    string
	}{
		{noFeed, "n2 n3", announcedVersion, "n3 n2"},
		{noFeed, "", announcedVersion, "n3 n2"},
		{noFeed, "n2", announcedVersion, "n2"},
		{noFeed, "n2 n3", standbyVersion, "n2 n3"}, // n3 waits for n2
		{noFeed, "n2 n3", commitsVersion, "n3 n2"},
		{noStrategy, "n2 n3", announcedVersion, "n3 n2"},
		{noStrategy, "n2", announcedVersion, "n2"},
		{noStrategy, "n2 n3", commitsVersion, "n2 n3"}, // n3 cannot read that problem
		{fitness.Report{Restricts: true}, "n2 n3", announcedVersion, "n3 n2"},
	} {
		d := Duty{Account: "A1", Before: []string{"n1"}, After: []string{"n3"}}
		h, l := &Holder{engine: &Engine{cfg: Config{Node: "n2", Duties: []Duty{d}}}}, newLedger()
		l.nodes["n2"], l.nodes["n3"] = &node{inc: 2, reads: announcedVersion}, &node{inc: 3, reads: c.n3Reads}
		l.accounts["A1"] = &account{owner: "n1", inSync: strings.Fields(c.copies)}
		l.records[fitness.Key("n2", "A1")] = records.Record{Value: fitness.Encode(c.n2)}
		if got := strings.Join(h.inLine(l, d), " "); got != c.want {
			t.Errorf("%+v: got %s", c, got)
		}
	}
}
