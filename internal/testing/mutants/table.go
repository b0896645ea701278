package main

import (
	"cmp"
	"slices"
	"strconv"
)

// table returns every mutant in the order of the ids. A text that is in its file no more, or twice, fails the run and a test: then find the same
// rule in the code as it is now, and break it there.
func table() []mutant {
	return slices.SortedFunc(slices.Values(slices.Concat(ofTheLedger, ofPermission, ofTheGate, ofTheOrders, ofTheCluster)), func(a, b mutant) int {
		return cmp.Or(cmp.Compare(a.id[:1], b.id[:1]), cmp.Compare(a.number(), b.number()))
	})
}

func (m *mutant) number() int {
	n, err := strconv.Atoi(m.id[1:])
	if err != nil {
		return -1
	}
	return n
}

// Who judges: the tests of the room, and where those are not enough the next ones up. Of a whole node only the tests that are about the matter do: the others
// take minutes, and fail on a machine that is busy.
var (
	byRisk    = []string{"./risk", "./orders"}
	byOrders  = []string{"./orders"}
	byNode    = []string{"./internal/node:Trip"}
	byCluster = []string{"./cluster"}
)
