package risk

import (
	"bytes"
	"slices"
	"testing"
)

// withStandbys returns a ledger in which n1 owns account A, and n2 and n3 are in sync.
func withStandbys(t *testing.T) *bench {
	b := newBench(t)
	for _, node := range []string{"n1", "n2", "n3"} {
		b.register(node, node, 1)
	}
	b.want(resOK, b.listing("n2", "n3"))
	return b
}

func (b *bench) register(node, group string, epoch uint32) {
	b.t.Helper()
	b.want(resOK, &hello{node, group, epoch, uint64(epoch), []string{"A"}, "", standbyVersion})
}

func (b *bench) listing(nodes ...string) *setInSync {
	a := b.accounts["A"]
	c := &setInSync{account: "A", inc: a.inc, taken: a.taken, revision: a.syncRevision, nodes: nodes}
	for _, name := range nodes {
		c.journals = append(c.journals, journalID{b.nodes[name].group, b.nodes[name].epoch})
	}
	return c
}

func (b *bench) evictNode(node string) {
	b.t.Helper()
	b.want(resOK, &orphan{node, b.nodes[node].inc, b.nodes[node].seq, "silent"})
}

func (b *bench) wantCopies(owner string, rebuilt uint64, inSync ...string) {
	b.t.Helper()
	if a := b.accounts["A"]; a.owner != owner || a.rebuilt != rebuilt || !slices.Equal(a.inSync, inSync) || b.frozen != "" {
		b.t.Fatalf("owner %s, rebuilt %d, in sync %v, frozen %q; want %s, %d, %v", a.owner, a.rebuilt, a.inSync, b.frozen, owner, rebuilt, inSync)
	}
}

func TestOwnerWithDamagedJournalYieldsToACopy(t *testing.T) {
	t.Run("whole journal", func(t *testing.T) {
		b := withStandbys(t)
		b.register("n1", "n1", 2)
		b.register("n1", "n1", 5) // it started twice without a quorum
		b.wantCopies("n1", 0, "n2", "n3")
	})
	t.Run("live standby first", func(t *testing.T) {
		b := withStandbys(t)
		b.evictNode("n2")
		b.register("n1", "n1", repairedEpoch)
		b.wantCopies("n3", 0, "n2")
		if a := b.accounts["A"]; a.inc != b.nodes["n3"].inc || len(a.orphans) != 1 {
			t.Errorf("account %+v, want n3's incarnation and n1's as an orphan", a)
		}
	})
	t.Run("no live standby", func(t *testing.T) {
		b := withStandbys(t)
		b.evictNode("n2")
		b.evictNode("n3")
		b.register("n1", "new group", 1)
		b.wantCopies("n2", 0, "n3")
		b.want(resOK, &adopt{"A", "n1", b.nodes["n1"].inc, "n2"})
		b.wantCopies("n1", b.index)
	})
	t.Run("no copy", func(t *testing.T) {
		b := withStandbys(t)
		b.want(resOK, b.listing())
		b.register("n1", "n1", repairedEpoch)
		b.wantCopies("n1", 0)
	})
}

func TestOlderNodeThatRegistersLateDoesNotStopReplication(t *testing.T) {
	b := withStandbys(t)
	b.want(resOK, &hello{"n4", "n4", 1, 1, nil, "", handOverVersion})
	if !b.mayExtend([]string{"n1", "n2", "n3", "n4"}) {
		t.Error("the owner cannot change the list of standbys, so its orders would wait")
	}
}

func TestLateListingOfAReplacedJournalIsRejected(t *testing.T) {
	b := withStandbys(t)
	b.want(resOK, b.listing())
	late := b.listing("n2")
	b.register("n2", "new group", 1) // the same epoch as before
	b.want(resStaleIncarnation, late)
}

func TestStandbysShowsOnlyOwnIncarnation(t *testing.T) {
	b := withStandbys(t)
	e := &Engine{cfg: Config{Node: "n2", Duties: []Duty{{Account: "A"}}}, nonce: 1, machine: &Machine{ledger: b.ledger}}
	if got := e.Standbys("A", nil).Incarnation; got != 2 {
		t.Errorf("incarnation %d, want 2", got)
	}
	b.register("n2", "n2", 2)
	if got := e.Standbys("A", nil).Incarnation; got != 0 {
		t.Errorf("incarnation %d once another process has registered, want 0", got)
	}
}

func TestSnapshotKeepsTheCopies(t *testing.T) {
	b := withStandbys(t)
	b.evictNode("n1")
	b.want(resOK, &adopt{"A", "n2", b.nodes["n2"].inc, "n1"})
	snapshot := written(b.image())
	l, err := readSnapshot(bytes.NewReader(snapshot))
	if err != nil || snapshot[0] != standbySnapshotVersion || !bytes.Equal(written(l.image()), snapshot) {
		t.Fatalf("a snapshot of version %d does not round-trip: %v", snapshot[0], err)
	}
	next := b.listing("n3")
	b.ledger = l
	b.wantCopies("n2", 0, "n3") // the takeover is not mistaken for one without a copy
	b.want(resOK, next)
	b.want(resStaleRevision, next)
}

func TestTakeoverKeepsCompleteCopies(t *testing.T) {
	takeOver := func(b *bench, from, to string) {
		b.evictNode(from)
		b.want(resOK, &adopt{"A", to, b.nodes[to].inc, from})
	}
	for name, then := range map[string]func(b *bench, rebuilt uint64){
		"a copy takes over": func(b *bench, _ uint64) {
			takeOver(b, "n2", "n3")
			b.wantCopies("n3", 0, "n1")
		},
		"an order waits": func(b *bench, rebuilt uint64) {
			b.want(resOK, b.listing())
			b.want(resOK, b.listing("n3"))
			takeOver(b, "n2", "n3")
			b.wantCopies("n3", rebuilt, "n2")
		},
		"an operator confirms": func(b *bench, rebuilt uint64) {
			b.want(resOK, &trip{Latch{ID: "t-1", Scope: AccountScope("A"), Mode: ReduceOnly, By: byControl, Reason: "TAKEOVER: test"}})
			b.want(resOK, &reset{scope: AccountScope("A"), ids: []string{"t-1"}, reason: "checked"})
			b.wantCopies("n2", rebuilt)
		},
	} {
		t.Run(name, func(t *testing.T) {
			b := withStandbys(t)
			b.want(resOK, &keepCopies{})
			b.want(resOK, b.listing("n3"))
			takeOver(b, "n1", "n2")
			l, err := readSnapshot(bytes.NewReader(written(b.image())))
			if err != nil {
				t.Fatal(err)
			}
			b.ledger = l
			b.wantCopies("n2", b.index, "n1", "n3")
			then(b, b.index)
		})
	}
}

func TestCopiesAreKeptOnlyOnceEveryMemberIsUpgraded(t *testing.T) {
	b, members := withStandbys(t), []string{"n1", "n2", "n3"}
	b.evictNode("n3")
	for _, node := range members {
		b.want(resOK, &hello{node, node, 2, 2, []string{"A"}, "", announcedVersion})
		if got := b.mayKeepCopies(func() []string { return members }); got != (node == "n3") {
			t.Errorf("mayKeepCopies() = %t after the upgrade of %s", got, node)
		}
	}
}

func TestOwnerThatLostRecordsIsNotListedAfterATakeover(t *testing.T) {
	b := withStandbys(t)
	b.want(resOK, &keepCopies{})
	b.want(resOK, b.listing())
	b.register("n1", "n1", repairedEpoch)
	l, err := readSnapshot(bytes.NewReader(written(b.image())))
	if err != nil {
		t.Fatal(err)
	}
	b.ledger = l
	b.evictNode("n1")
	b.want(resOK, &adopt{"A", "n2", b.nodes["n2"].inc, "n1"})
	b.wantCopies("n2", b.index)
}
