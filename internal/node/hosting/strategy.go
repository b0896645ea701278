package hosting

import (
	"slices"
	"sync"
	"sync/atomic"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/internal/config/nodeplan"
	"github.com/failshut/failshut/internal/node/charts"
	"github.com/failshut/failshut/internal/node/snapshots"
	"github.com/failshut/failshut/internal/node/warmup"
	"github.com/failshut/failshut/internal/util/calls"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
)

// hostedStrategy is the state of one strategy that survives its restarts. Supervisors, order
// managers, the lease holder and the admin API use it concurrently, so each field is either
// constant or synchronizes itself.
type hostedStrategy struct {
	*environment
	spec     *nodeplan.StrategyPlan // without the operators' overrides
	name     string                 // in orders, the journal and risk scopes
	id       string                 // in the supervision tree and the feeds; see nodeplan.StrategyPlan.ID
	actor    actors.Name
	accounts []Account // as in spec.Accounts

	stream       eventStream
	backlog      eventBacklog
	commits      *commitWriter // nil if it does not commit
	exit         exitPolicy
	keptExits    keptExits
	runs         runTracker
	requests     restartRequests
	standIn      standIn
	worker       *workerSlot // nil if it runs in the node's process
	gates        gateCache
	load         strategyLoad
	interest     strategy.Interest
	books        *strategy.Books
	warmup       *warmup.Data
	charts       *charts.Store
	snapshots    *snapshots.Store // nil if it cannot restore snapshots
	orderEvents  atomic.Uint64    // see snapshots.Host
	runningCalls calls.Counter
	port         atomic.Pointer[runPort] // of its latest run
	failovers    failovers
	guard        atomic.Pointer[snapshots.Guard] // of its latest run
	credits      atomic.Pointer[market.Notional] // see Manager.Credit
	pauses       atomic.Int32                    // see Pause
	pausing      atomic.Bool                     // the roster stops this run for a Pause, which may have ended
	leaving      atomic.Bool                     // it has begun to stop for a move
	uncommitted  atomic.Bool                     // the latest run commits its state, but has yet to do so
	restartDue   atomic.Bool                     // the roster must replace its actors
	paramsBefore sync.Map                        // keys: its overrides before each change; see OverridesChanged
}

// granted reports whether the cluster has assigned all accounts of the strategy to this node.
func (s *hostedStrategy) granted() bool {
	return !slices.ContainsFunc(s.accounts, func(a Account) bool { return !a.Granted() })
}

// lotOf returns the lot of one of the strategy's instruments, and 0 for any other.
func (s *hostedStrategy) lotOf(i market.Instrument) market.Qty {
	for _, c := range s.spec.Contracts {
		if c.Instrument == i {
			return c.Lot
		}
	}
	return 0
}

// movedAway reports whether the strategy's accounts are leaving this node, or have left.
func (s *hostedStrategy) movedAway() bool {
	return s.leaving.Load() || !s.granted()
}

// restart stops the actor of a strategy that has fallen behind. That counts toward its restart limit.
func (s *hostedStrategy) restart() {
	s.requests.blame()
	_ = s.System.StopActor(s.actor, 0) // if it is down, it will reload from the journal anyway
}
