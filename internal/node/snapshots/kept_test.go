package snapshots

import (
	"strings"
	"testing"

	"github.com/failshut/failshut/strategy"
)

func TestLatestChangeDecidesAboutTheState(t *testing.T) {
	withQty := func(qty string) Identity { return identityOf("s", []strategy.Param{{Name: "qty", Text: qty}}, "") }
	versions := []Identity{withQty("1"), withQty("2"), withQty("3")}
	for _, c := range []struct {
		keeps        []bool // of each `strategy set`
		inFile, want bool
	}{
		{nil, true, true},
		{nil, false, false},
		{[]bool{true, true}, false, true},
		{[]bool{true, false}, true, false},
		{[]bool{false, false}, true, false},
		{[]bool{false, true}, true, true},
		{[]bool{false, true}, false, false},
	} {
		var list []string
		for i, keep := range c.keeps {
			list = NextKept(list, versions[i].fingerprint(), versions[i+1].fingerprint(), keep)
		}
		id := versions[2].Keeping(list)
		id.keepsState = c.inFile
		if got := id.acceptsParams(versions[0]); got != c.want {
			t.Errorf("%+v: the first state is kept: %t", c, got)
		}
		if Discards(list) && strings.Contains(id.kept, versions[0].fingerprint()) {
			t.Errorf("%+v: an earlier release would keep the state with the list %q", c, list)
		}
	}
}
