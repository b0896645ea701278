package fix_test

import (
	"strconv"
	"strings"
	"testing"

	"github.com/failshut/failshut/orders/fix"
)

func TestOppositeTicketsInOneReportOrSeveral(t *testing.T) {
	for rows, want := range map[string]int{
		"702=1|703=FIN|704=5|705=5":                     1,
		"702=1|703=FIN|704=5|705=0":                     0,
		"702=2|703=FIN|704=2|703=TOT|704=6|705=4":       0, // the day's purchases and sales
		"702=1|703=FIN|704=5 702=1|703=FIN|705=5":       1,
		"702=1|703=FIN|704=5 702=1|703=FIN|704=1|705=0": 0,
	} {
		reports := strings.Fields(rows)
		var messages [][]byte
		for _, r := range reports {
			messages = append(messages, raw("AP", "710=S|728=0|55=ACME|730=100|727="+strconv.Itoa(len(reports))+"|"+r))
		}
		if got, replies := fix.OppositeTicketsAfter(messages); len(got) != want || replies != 1 {
			t.Errorf("%s: opposite tickets in %v after %d replies, want %d after one", rows, got, replies, want)
		}
	}
}
