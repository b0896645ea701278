package venuetest

import (
	"net/http"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/failshut/failshut/venues"
)

// Venue is an adapter and its protocol mock, for Run.
type Venue struct {
	// Exchange needs two listings that have a Price. If Balances is nil, Run funds the account.
	Exchange Config
	// Mock returns the venue's HTTP and WebSocket endpoints in front of x. Its handlers must return
	// when their request's context ends.
	Mock func(x *Exchange) http.Handler
	// Driver returns the adapter, configured for a mock at baseURL, such as "http://127.0.0.1:1".
	// It must make all its connections with Env.Dial.
	Driver func(baseURL string) venues.Driver
	// Line replaces Mock and Driver for an adapter that is not a Driver.
	Line *Line

	// PageSize is the most fills that the mock returns for one request, and OrderPageSize the most
	// open orders. 0 means that the list has no pages.
	PageSize, OrderPageSize int
	// NoFillFees states that the venue does not report a fee with each fill.
	NoFillFees bool
	// Stops states that the adapter and its mock take stop orders. Otherwise the cases rest a limit
	// order in place of a stop-loss.
	Stops bool
}

// Run checks that an adapter keeps Failshut's guarantees when its venue misbehaves. Each case is a
// subtest, which trades through the real order manager and pre-trade checks on virtual time, injects
// a fault, and compares the node with the exchange's ledger: no order was accepted twice, every fill
// was counted once, and no limit was exceeded. Without Traits.UniqueIDs, no order may be sent twice.
//
// A case is skipped, with the reason, only if v or the driver's Traits rule it out.
func Run(t *testing.T, v Venue) {
	t.Helper()
	var running sync.WaitGroup
	defer running.Wait()
	for _, c := range cases() {
		subtest := func(t *testing.T) {
			skipped := false
			synctest.Test(t, func(t *testing.T) {
				defer func() { skipped = t.Skipped() }()
				c.run(t, v)
			})
			if skipped { // synctest.Test does not pass a skip on
				t.SkipNow()
			}
		}
		if v.Line == nil {
			t.Run(c.name, subtest)
		} else { // a Settler waits in real time
			running.Go(func() { t.Run(c.name, subtest) })
		}
	}
}

// testCase is one scenario. Its steps start with a node that is open for trading.
type testCase struct {
	name  string
	steps func(*rig)
}

// run must be called in a synctest bubble.
func (c testCase) run(t testing.TB, v Venue) {
	r := newRig(t, v)
	defer r.close()
	r.boot(r.newMachine("10", 0))
	r.waitOpen()
	c.steps(r)
	r.judge()
}
