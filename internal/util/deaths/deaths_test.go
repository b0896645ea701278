package deaths

import (
	"slices"
	"testing"
	"time"
)

// In these tests, nonce 1 is a node's old process and nonce 2 its latest.
func old(node string) Process    { return Process{node, 1} }
func latest(node string) Process { return Process{node, 2} }

// clusterOf has the voters n1 to n3. Their latest processes are alive, unless states says
// otherwise.
func clusterOf(states map[Process]State) Cluster {
	return Cluster{
		Self: latest("n3"), Voters: []Process{latest("n1"), latest("n2"), latest("n3")}, Now: int64(time.Hour),
		StateOf: func(p Process) State {
			if s, given := states[p]; given {
				return s
			}
			if p.Nonce == 2 {
				return Alive
			}
			return Replaced
		},
	}
}

func diedAgo(ago time.Duration, nodes ...string) (r Record) {
	for _, node := range nodes {
		r.Deaths = append(r.Deaths, Death{Process: old(node), At: int64(time.Hour - ago)})
	}
	return r
}

func TestNext(t *testing.T) {
	for name, c := range map[string]struct {
		voters  []Process
		earlier Record
		states  map[Process]State
		want    int // deaths, or -1 if undecided
	}{
		"alone":                {voters: []Process{latest("n2"), latest("n3")}, want: 1},
		"with a majority":      {voters: []Process{old("n2"), latest("n3")}},
		"with all":             {voters: []Process{old("n2"), old("n3")}},
		"beside a stopped one": {voters: []Process{latest("n3")}},
		"beside a dead one":    {voters: []Process{latest("n3")}, earlier: diedAgo(time.Second, "n2"), want: 2},
		"after the window":     {voters: []Process{latest("n2"), latest("n3")}, earlier: diedAgo(11*time.Minute, "n2"), want: 1},
		"still alive":          {voters: []Process{latest("n2"), latest("n3")}, states: map[Process]State{old("n1"): Alive}},
		"before the evictions": {voters: []Process{old("n2"), latest("n3")}, states: map[Process]State{old("n2"): Uncertain}, want: -1},
	} {
		r := Record{Runner: old("n1"), Voters: c.voters, Deaths: c.earlier.Deaths}
		next, decided := Decode(r.Encode()).Next(clusterOf(c.states), true, 0)
		if decided != (c.want >= 0) || decided && (len(next.Deaths) != c.want || next.Runner != latest("n3")) {
			t.Errorf("%s: got %+v, %t; want %d deaths", name, next, decided, c.want)
		}
	}
}

func TestJudge(t *testing.T) {
	two, three := diedAgo(0, "a", "b"), diedAgo(0, "a", "b", "c")
	five := diedAgo(0, "a", "b", "c", "d", "e")
	explained, _ := two.Next(clusterOf(nil), false, int64(time.Hour))
	cutOff := map[Process]State{old("a"): Absent, old("b"): Absent, old("c"): Absent}
	for name, c := range map[string]struct {
		own, other Record
		states     map[Process]State
		want       Verdict
	}{
		"two":                   {own: two},
		"one shared":            {own: diedAgo(0, "a"), other: diedAgo(0, "a")},
		"three":                 {own: three, other: two, want: Stop},
		"three long ago":        {own: diedAgo(11*time.Minute, "a", "b", "c")},
		"fewer than another":    {own: two, other: three},
		"tied":                  {own: two, other: two, want: Separate},
		"tied, not yet stored":  {own: three, other: Record{Runner: old("c"), Deaths: two.Deaths}, want: Separate},
		"tied for good":         {own: five, other: five, want: Stop},
		"explained by another":  {own: three, other: explained},
		"perhaps only cut off":  {own: three, states: cutOff},
		"one of them came back": {own: three, states: map[Process]State{old("b"): Alive}},
	} {
		got, _, tied := Judge(clusterOf(c.states), c.own, map[string]Record{"A2": c.other})
		if got != c.want || got == Separate && !slices.Equal(tied, []string{"A2"}) {
			t.Errorf("%s: got verdict %d and the ties %v, want %d", name, got, tied, c.want)
		}
	}
}
