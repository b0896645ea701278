package daemon_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/failshut/failshut/internal/ops/control"
	"github.com/failshut/failshut/internal/testing/nodetest"
	"github.com/failshut/failshut/internal/testing/tier"
	"github.com/failshut/failshut/strategy"
)

// restartWithEdits restarts n1 with pairs of old and new text in its file.
func (c *onCall) restartWithEdits(edits ...string) {
	c.t.Helper()
	c.Stop(n1)
	c.text = strings.NewReplacer(edits...).Replace(c.text)
	c.start()
	c.Pass(20 * time.Second) // for the alerts
}

func (c *onCall) changeLimit(scope, measure, value string, lasts time.Duration) {
	c.t.Helper()
	_, err := c.node().Admin.SetLimit(c.t.Context(), control.LimitRequest{
		Scope: scope, Measure: measure, Value: value, Reason: "test", Who: "ann", Person: "ann", ForMS: lasts.Milliseconds(),
	})
	c.must(err)
}

func (c *onCall) expectLimit(scope, measure, want string) {
	c.t.Helper()
	for _, row := range c.Running()[0].Risk.Limits().Rows {
		if row.Scope.String() == scope && row.Measure.String() == measure {
			if got := row.Value.String(); got != want {
				c.t.Fatalf("%s of %s is %s, want %s", measure, scope, got, want)
			}
			return
		}
	}
	c.t.Fatalf("%s of %s is not set, want %s", measure, scope, want)
}

// The stocks cost 100, so the lowered position limit has room for 10 shares.
func TestLimitsLoweredInTheFileApplyAtTheNextStart(t *testing.T) {
	withOnCall(t, 2, oneNode, func(c *onCall) {
		c.start()
		c.do(func(ctx *strategy.Context) { ctx.Target(stock(0), 20*share, strategy.Protect(98e9)) })
		c.expect(stock(0), soon, "holds 20, gtc sell 20 stop 98")
		c.changeLimit("A1/*/*", "max_gross", "8000", 0) // it would hide the file's +/*/*

		c.Stop(n1)
		c.text = strings.Replace(c.text, "max_position_value: 5000", "max_position_value: 1100", 1)
		c.Start(n1)
		c.Until("a mode that allows entries", time.Minute, c.isOpen)
		for _, scope := range []string{"*/*/*", "+/*/*", "A1/*/*", "+/+/*"} {
			c.expectLimit(scope, "max_gross", "1100")
		}
		c.Pass(2 * time.Second)
		c.do(func(ctx *strategy.Context) { ctx.Buy(stock(1), share) })
		c.Pass(soon)
		c.expect(stock(1), 0, "holds 0")
		c.expect(stock(0), 0, "holds 20, gtc sell 20 stop 98")

		c.exit(stock(0))
		c.expect(stock(0), soon, "holds 0")
		c.do(func(ctx *strategy.Context) { ctx.Buy(stock(1), 5*share) })
		c.expect(stock(1), soon, "holds 5")
	})
}

func TestEntryThatIsRefusedDuringABreachNeverTrades(t *testing.T) {
	for name, enter := range map[string]func(*strategy.Context){
		"target":  func(c *strategy.Context) { c.Target(stock(1), 5*share) },
		"bracket": func(c *strategy.Context) { c.Buy(stock(1), 5*share, strategy.StopLoss(90*dollar)) },
	} {
		t.Run(name, func(t *testing.T) {
			withOnCall(t, 2, oneNode, func(c *onCall) {
				c.start()
				c.do(func(ctx *strategy.Context) { ctx.Target(stock(0), 20*share, strategy.Protect(99*dollar)) })
				c.expect(stock(0), soon, "holds 20, gtc sell 20 stop 99")
				c.changeLimit("A1/*/*", "max_gross", "1100", 0)
				c.Pass(soon)
				c.do(enter)
				c.Pass(time.Second)
				c.must(c.Move(stock(0).Symbol(), 98*dollar))
				c.expect(stock(0), soon, "holds 0")
				c.expectToStay(stock(1), time.Minute, "holds 0")
				c.do(enter)
				c.Until("the entry", soon, func() bool { return strings.HasPrefix(c.Holding(stock(1)), "holds 5") })
			})
		})
	}
}

func TestUnchangedFileKeepsWhatAnOperatorHasSet(t *testing.T) {
	withOnCall(t, 1, oneNode, func(c *onCall) {
		c.start()
		c.restartWithEdits("max_order_value: 5000", "max_order_value: 500")
		c.expectLimit("+/+/+", "max_order_notional", "500")
		c.changeLimit("", "max_order_value", "900", 0)
		c.changeLimit("", "max_daily_loss", "50", 0)

		c.Kill(n1)
		c.start()
		c.restartWithEdits()
		c.expectLimit("+/+/+", "max_order_notional", "900")
		c.expectLimit("+/*/*", "daily_loss_reduce", "50")
		c.expectAlerts()
	})
}

func TestLimitRaisedInTheFileGivesATicketWithItsCommand(t *testing.T) {
	withOnCall(t, 1, oneNode, func(c *onCall) {
		const command = "`failshut limits set --scope '+/*/*' --measure max_daily_loss --value 300 --reason TEXT`"
		c.start()
		c.restartWithEdits("max_daily_loss: 100", "max_daily_loss: 300")
		c.says(c.expectPages(time.Minute, "firing ticket: An edited limit on n1 needs an operator")[0], command)
		c.restartWithEdits()
		c.expectLimit("+/*/*", "daily_loss_reduce", "100")
		c.expectAlerts("LimitsDiffer")

		c.changeLimit("+/*/*", "max_daily_loss", "300", 0)
		c.Pass(time.Minute)
		c.expectAlerts()
	})
}

// The earlier releases kept no record, so a lower value in the file may be older than an operator's
// change.
func TestFileWithoutARecordChangesNoLimit(t *testing.T) {
	withOnCall(t, 1, oneNode, func(c *onCall) {
		forget := func() { c.must(os.Remove(filepath.Join(c.Dir(n1), "limits.json"))) }
		c.start()
		c.changeLimit("", "max_daily_loss", "200", 0)
		forget()
		c.restartWithEdits()
		c.expectAlerts() // the file still has the cluster's first limits

		forget()
		c.restartWithEdits("max_order_value: 5000", "max_order_value: 500")
		c.expectLimit("+/+/+", "max_order_notional", "5000")
		c.expectLimit("+/*/*", "daily_loss_reduce", "200")
		c.expectAlerts("LimitsDiffer")
		c.statusSaysOnce("--measure max_order_value --value 500 ")
	})
}

func TestLoweredLimitAppliesBeneathATemporaryOne(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	for name, tt := range map[string]struct{ permanent, temporary, during, after string }{
		"temporary below the file's":      {"5000", "200", "200", "500"},
		"both above the file's":           {"5000", "9000", "500", "500"},
		"only temporary above the file's": {"300", "9000", "500", "300"},
	} {
		t.Run(name, func(t *testing.T) {
			withOnCall(t, 1, oneNode, func(c *onCall) {
				c.start()
				c.changeLimit("", "max_order_value", tt.permanent, 0)
				c.changeLimit("", "max_order_value", tt.temporary, 3*time.Minute)
				c.restartWithEdits("max_order_value: 5000", "max_order_value: 500")
				c.restartWithEdits() // the edit outlasts the start that found it
				c.expectLimit("+/+/+", "max_order_notional", tt.during)
				c.Pass(3 * time.Minute)
				c.expectLimit("+/+/+", "max_order_notional", tt.after)
				c.expectHealthy()
			})
		})
	}
}

func TestMembersWithDifferentFilesKeepTheLowerLimit(t *testing.T) {
	tier.Long(t)
	withOnCall(t, 1, []string{n1, "n2", "n3"}, func(c *onCall) {
		values := map[string]string{n1: "5000", "n2": "5000", "n3": "5000"}
		file := c.File
		c.File = func(id string) string {
			return strings.Replace(file(id), "max_order_value: 5000", "max_order_value: "+values[id], 1)
		}
		restart := func(id, value string) *nodetest.Process {
			c.Stop(id)
			values[id] = value
			p := c.Start(id)
			c.Pass(20 * time.Second)
			return p
		}
		c.Start("n2")
		c.Start("n3")
		c.start()
		c.Pass(5 * time.Second)

		restart("n3", "500")
		c.expectLimit("+/+/+", "max_order_notional", "500")
		if left := restart("n2", "5000").Risk.Status().Unapplied; len(left) > 0 {
			c.t.Errorf("the unchanged file of n2 has the edits %v", left)
		}
		if left := restart("n2", "800").Risk.Status().Unapplied; len(left) != 1 {
			c.t.Errorf("n2 reports the edits %v, want its limit of 800", left)
		}
		c.expectLimit("+/+/+", "max_order_notional", "500")
	})
}
