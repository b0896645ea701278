// Package timeouts lifts the timeouts of a node that a test runs on real time, so that an overloaded
// machine does not stop its trading.
package timeouts

import (
	"time"

	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/internal/config/nodeplan"
)

// Long replaces each timeout.
const Long = 2 * time.Minute

// Lift changes the plan of a node that has no standby.
func Lift(p *nodeplan.Plan) {
	p.Risk.Permission.TTL, p.Risk.Opening.OrphanAfter, p.Risk.Controls.MaxAge, p.Risk.ClockStep = Long, Long, Long, 0
	p.Orders.TTL, p.Orders.AnswerAfter, p.Orders.WriteStuck, p.NearLimit.Wait = Long, Long, Long, Long
	p.Supervision.Watchdogs, p.Disk = config.Timeouts{}, config.DiskWatch{}
	p.Supervision.Phases.Trip = Long
	p.Supervision.Shutdown = config.Timeouts{
		Control: Long, Journal: Long, Cluster: Long, Risk: Long, Session: Long, Orders: Long, Reconciler: Long, Feed: Long, Strategy: Long,
	}
}
