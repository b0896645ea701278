package drill

import (
	"context"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/failshut/failshut/internal/ops/api"
	"github.com/failshut/failshut/internal/ops/control"
	"github.com/failshut/failshut/internal/ops/harness"
	"github.com/failshut/failshut/internal/ops/harness/portfolio"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/venues/sim/ledger"
)

// tripWait is how long the final kill switch trip may take to be confirmed.
const tripWait = 10 * time.Second

// blotterWait is how long the last reports may take to reach a node's blotter.
const blotterWait = 3 * time.Second

// audit stops trading and compares the nodes' records with the exchange's ledger. It reads the
// ledger while the nodes are connected, so that cancel-on-disconnect cannot hide an open order.
func (r *runner) audit(ctx context.Context) (c checks, err error) {
	end := time.Now()
	var trip api.Trip
	request := control.TripRequest{
		Scope: "*/*/*", Mode: "CLOSED", KeepStops: new(false), Reason: "end of drill", WaitMS: tripWait.Milliseconds(),
	}
	if err := r.bed.nodes[0].Post(ctx, "/api/v1/trips", request, &trip); err != nil {
		return nil, err
	}
	c.add("final kill switch trip", "CONFIRMED", trip.State, trip.State == "CONFIRMED")
	if r.Portfolio { // the nodes and the ledger must value positions at the same prices
		if err := r.bed.exchange.Halt(ctx); err != nil {
			return nil, err
		}
	}
	// The admin API serves a published blotter, which may lag behind the last fills, and the ledger
	// records prices periodically. A comparison can take seconds, so the last one starts after the deadline.
	for deadline := time.Now().Add(blotterWait); ; {
		if err := harness.Pause(ctx, inFlight); err != nil {
			return nil, err
		}
		last := time.Now().After(deadline)
		compared, err := r.compareBooks(ctx, end)
		if err != nil || compared.passed() || last {
			return append(c, compared...), err
		}
	}
}

func (r *runner) compareBooks(ctx context.Context, end time.Time) (checks, error) {
	books := map[market.Account]*harness.Book{}
	for _, n := range r.bed.nodes {
		if err := n.ReadBooks(ctx, books); err != nil {
			return nil, err
		}
	}
	truth, err := ledger.Open(r.bed.ledgerPath())
	if err != nil {
		return nil, err
	}
	for _, b := range books {
		// A fill whose report was lost is booked under a synthetic ID.
		b.Partial = slices.ContainsFunc(b.Execs, func(id string) bool { return strings.HasPrefix(id, "SYN/") })
	}
	c := r.checkLedger(truth, books)
	if !r.Portfolio && r.user == nil {
		return c, nil
	}
	more, err := r.checkPortfolio(truth, books, end)
	return append(c, more...), err
}

func (d *Drill) checkLedger(truth *ledger.Ledger, books map[market.Account]*harness.Book) (c checks) {
	limits := map[market.Symbol]ledger.Limits{}
	for _, symbol := range d.symbols() {
		limit := market.Qty(d.MaxPosition) * market.Unit
		if symbol == canarySymbol {
			limit = canaryLimit
		} else if d.user != nil {
			limit = math.MaxInt64 // checkPortfolio checks the user's limits in every scope
		}
		limits[symbol] = ledger.Limits{Long: limit, Short: limit}
	}
	if d.runsProbe() {
		limits[probeSymbol] = ledger.Limits{Long: probeQty}
	}
	if slices.ContainsFunc(d.Faults, fault.rejectsExit) {
		d.checkProbes(&c, truth)
	}
	if d.Portfolio {
		limits[portfolio.Symbol] = ledger.Limits{Long: portfolio.AccountLimit * market.Unit, Short: portfolio.AccountLimit * market.Unit}
	}
	var breaches, differences, open []ledger.Finding
	for _, account := range d.accounts() {
		breaches = append(breaches, ledger.CheckLimits(truth, account, limits)...)
		open = append(open, ledger.CheckNoOpenOrders(truth, account)...)
		if b := books[account]; b != nil {
			differences = append(differences, b.Compare(truth, account)...)
		} else {
			differences = append(differences, ledger.Finding{What: fmt.Sprintf("no node owns account %s", account)})
		}
	}
	c.none("duplicate orders", ledger.CheckDuplicates(truth))
	c.none("position limit breaches", breaches)
	c.none("lost fills or position differences", differences)
	c.none("orders left open", open)
	return c
}

func (c *checks) none(name string, findings []ledger.Finding) {
	got := strconv.Itoa(len(findings))
	if len(findings) > 0 {
		got += "; first: " + findings[0].What
	}
	c.add(name, "0", got, len(findings) == 0)
}
