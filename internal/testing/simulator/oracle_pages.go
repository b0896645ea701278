package simulator

import (
	"slices"
	"strings"
	"time"

	"github.com/failshut/failshut/internal/ops/slo"
)

// names reports whether a is a page that names both the strategy and the listing of a symbol. No
// other page excuses a missing stop or exit.
func (j *judge) names(a slo.Alert, symbol int) bool {
	listed, _, _ := strings.Cut(a.Labels["instrument"], "@")
	return a.Pages() && listed == string(j.Books[symbol].Symbol) && j.programOf(symbol).isNamed(a.Labels["strategy"])
}

// paged reports whether the page with a name fires for the position in a symbol at a time.
func (j *judge) paged(symbol int, at time.Duration, name string) bool {
	return slices.ContainsFunc(j.view(at).Alerts, func(a slo.Alert) bool { return a.Name == name && j.names(a, symbol) })
}

// pagedAtAll is paged for any name but that of a removed position, which lasts whatever the exits do.
func (j *judge) pagedAtAll(symbol int, at time.Duration) bool {
	return slices.ContainsFunc(j.view(at).Alerts, func(a slo.Alert) bool { return a.Name != alertRemoved && j.names(a, symbol) })
}

// hidesFills reports whether a page says that the node may not know the position in a symbol: an
// order for it is UNKNOWN, or the venue refuses all requests.
func (j *judge) hidesFills(symbol int, at time.Duration) bool {
	return j.paged(symbol, at, alertUnknown) || j.view(at).pagesDenial()
}
