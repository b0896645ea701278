// Package simtest is a deterministic simulation of order handling under crashes and lost messages.
// It runs the real order manager, journal and risk engine against the simulated exchange, and
// checks the exchange's ledger for duplicate orders, miscounted fills and limit breaches.
//
// It reads no clock and starts no goroutine, so a seed reproduces a run exactly.
package simtest

import (
	"time"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
)

// Config configures [Run].
type Config struct {
	Seed  uint64
	Point Point
	// Horizon sends orders before they are durable, using IDs reserved in blocks.
	Horizon bool
	// Defect is injected into every incarnation of the node.
	Defect Defect

	scenario scenarioKind
}

// scenarioKind selects the faults of a run. The zero value is a crash at a Point.
type scenarioKind uint8

const (
	crashes scenarioKind = iota
	losses               // any message can be lost
	storms               // reports are duplicated and replayed
	brokers              // a venue with the behaviours of sim.Broker
)

// Defect is a deliberate bug, used to test that the checks detect it. The zero value injects none.
type Defect struct {
	// Deps, if set, modifies the order manager's dependencies before the journal is replayed.
	Deps func(p *orders.Deps)
	// Inbound, if set, modifies each message from the venue.
	Inbound func(in orders.Inbound) orders.Inbound
	// Counter keeps the inbound sequence number across a crash, even if the reports were not
	// journalled.
	Counter bool
	// Resend sends an unacknowledged order again with each status request.
	Resend bool
	// Ahead sends orders before they are durable.
	Ahead bool
	// Frozen stops a node's clocks while it is partitioned. It applies only to Fleet.
	Frozen bool
	// IgnoreTrips makes a node report a trip but keep trading. It applies only to Fleet.
	IgnoreTrips bool
}

// Simulation parameters.
const (
	account    = market.Account("A1")
	session    = "A1"
	strategy   = "s"
	nodeName   = "n1"
	group      = "10"
	journalDir = "journal"

	positionLimit  = 120 * market.Unit // maximum worst-case position, long or short
	openWithin     = 60 * time.Second  // deadline for reopening, in virtual time
	openRough      = 20 * time.Minute
	step           = 2 * time.Millisecond
	positionsEvery = 3 * time.Second
	tickEvery      = 100 * time.Millisecond
	maxActions     = 20_000 // limit on steps while waiting for a crash point
	roughActions   = 100_000
)

var acme = market.MustListed("SIM", "ACME")

// horizonFor selects horizon mode for a third of the seeds.
func horizonFor(seed uint64) bool { return seed%3 == 0 }
