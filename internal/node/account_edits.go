package node

import (
	"maps"
	"slices"

	"github.com/failshut/failshut/internal/telemetry"
	"github.com/failshut/failshut/market"
)

// editProblems returns a problem for each instrument in which the node has just cancelled an order
// that the venue or the account's owner had changed.
func (a *Account) editProblems() (out []telemetry.Problem) {
	c, ok := a.connector.(*sessionConnector)
	if !ok {
		return nil
	}
	ages := c.session.UndoneEdits()
	for _, i := range slices.SortedFunc(maps.Keys(ages), market.Instrument.Compare) {
		out = append(out, telemetry.Problem{
			Kind: telemetry.EditUndone, Account: a.ID(), Instrument: i, Age: ages[i],
			Cause: "the node has cancelled it, and places a protective stop again at its previous price",
		})
	}
	return out
}
