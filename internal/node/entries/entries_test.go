package entries

import (
	"strings"
	"testing"

	"github.com/failshut/failshut/internal/node/snapshots"
	"github.com/failshut/failshut/internal/util/commit"
	"github.com/failshut/failshut/market"
)

// parse reads entries such as "a=1; b=". An empty value deletes its key.
func parse(text string) commit.Entries {
	all := set{}
	for entry := range strings.SplitSeq(text, "; ") {
		if key, value, found := strings.Cut(entry, "="); found {
			all[key] = nil
			if value != "" {
				all[key] = []byte(value)
			}
		}
	}
	return snapshots.Sorted(all)
}

func format(all []commit.Entry) string {
	var texts []string
	for _, e := range all {
		texts = append(texts, e.Key+"="+string(e.Value))
	}
	return strings.Join(texts, "; ")
}

// part returns the entries of an account whose venue has the same name.
func part(account market.Account, text string, loss commit.Loss) Part {
	return Part{Account: account, Venue: market.Venue(account), Entries: parse(text), Loss: loss}
}

const (
	ofFirst = "node/identity=1; state=a; target/X@A=new; target/Y@B=new; timer/t=1"
	copied  = "node/elsewhere=A; target/Y@B=old"
)

func TestGather(t *testing.T) {
	first := part("A", ofFirst, 0)
	for name, tt := range map[string]struct {
		parts []Part
		want  string
		loss  commit.Loss
	}{
		"a copy can be behind": {[]Part{first, part("B", copied, 0)}, ofFirst, 0},
		"reordered":            {[]Part{part("B", copied, 0), first}, ofFirst, 0},
		"new first account":    {[]Part{part("C", "", 0), first}, ofFirst, 0},
		"only copies": {
			[]Part{part("D", "", 0), part("B", copied, 0), part("C", "node/elsewhere=A; target/Z@C=1", 0)},
			copied + "; target/Z@C=1", 0,
		},
		"a shell has finished its exit": {
			[]Part{first, part("B", "behind=1; node/elsewhere=B", commit.Outdated)}, "behind=1; " + ofFirst, 0,
		},
		"a shell has run": {
			[]Part{first, part("B", "node/elsewhere=B; target/orders in Y@B=1", 0)},
			"node/identity=1; state=a; target/X@A=new; target/orders in Y@B=1; timer/t=1", 0,
		},
		"two states": {
			[]Part{first, part("B", "node/identity=2; state=b", 0)},
			"node/elsewhere=B; node/identity=1; state=a; target/X@A=new", 0,
		},
		"an account returns": {[]Part{part("B", "node/identity=2; state=b", commit.Outdated), first}, ofFirst, 0},
		"an older release has run": {
			[]Part{part("A", ofFirst, commit.Outdated), part("B", copied, commit.Outdated)}, ofFirst, commit.Outdated,
		},
		"two outdated states": {
			[]Part{part("A", ofFirst, commit.Outdated), part("B", "node/identity=2; state=b", commit.Outdated)},
			ofFirst, commit.Outdated,
		},
		"a loss while it was away": {
			[]Part{part("A", "node/accounts=A; "+ofFirst, 0), part("B", copied, commit.Outdated|commit.LostTakeover)},
			"node/accounts=A; " + ofFirst, 0,
		},
		"a loss hides what a shell has done": {
			[]Part{part("A", "node/accounts=A; "+ofFirst, 0), part("B", "", commit.LostTakeover)},
			"node/accounts=A; " + ofFirst, commit.LostTakeover,
		},
		"another account has a loss": {[]Part{first, part("B", "", commit.LostOrder)}, ofFirst, commit.LostOrder},
	} {
		if got, loss := Gather(tt.parts); format(got) != tt.want || loss != tt.loss {
			t.Errorf("%s: got %q with loss %d, want %q with %d", name, format(got), loss, tt.want, tt.loss)
		}
	}
}

func TestRouterMovesEntriesAndCopiesOnlyAfterTheUpgrade(t *testing.T) {
	parts := []Part{part("B", "", 0), part("A", "node/identity=1; state=a; target/X@A=1", 0)}
	gathered, _ := Gather(parts)
	upgraded := false
	r := NewRouter(parts, gathered, func() bool { return upgraded })
	expect := func(changes, first, second string) {
		t.Helper()
		batches := make([]commit.Batch, 2)
		r.Route(parse(changes), batches)
		if a, b := format(batches[0].Changes), format(batches[1].Changes); a != first || b != second {
			t.Fatalf("%q: got %q and %q, want %q and %q", changes, a, b, first, second)
		}
	}
	moved := "node/moved=" + string(parts[1].digest())
	expect("state=b", "node/accounts=B\nA; node/identity=1; "+moved+"; state=b; target/X@A=1",
		"node/identity=; state=; target/X@A=")
	expect("target/orders in W@A=2", "target/orders in W@A=2", "")
	upgraded = true
	expect("", "", "node/elsewhere=B; target/X@A=1; target/orders in W@A=2")
	expect("state=c; target/X@A=; target/Y@B=3", "state=c; target/X@A=; target/Y@B=3", "target/X@A=")
	expect("state=d", "state=d", "")
}

func TestCrashBetweenTheBatchesOfAMoveKeepsTheState(t *testing.T) {
	old := part("A", ofFirst, 0)
	parts := []Part{part("B", "", 0), old}
	batches := make([]commit.Batch, 2)
	NewRouter(parts, old.Entries, func() bool { return true }).Route(parse("state=b"), batches)
	parts[0].Entries = batches[0].Changes
	for _, order := range [][]Part{parts, {old, parts[0]}} {
		if got, loss := Gather(order); format(got) != format(parts[0].Entries) || loss != 0 {
			t.Errorf("got %q with loss %d, want %q", format(got), loss, format(parts[0].Entries))
		}
	}
}

func TestRouterKeepsCopyingWhileAMemberIsUnknown(t *testing.T) {
	parts := []Part{part("A", ofFirst, 0), part("B", copied, 0)}
	batches := make([]commit.Batch, 2)
	NewRouter(parts, parts[0].Entries, func() bool { return false }).Route(nil, batches)
	if got, want := format(batches[1].Changes), "node/elsewhere=A; target/Y@B=new"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
