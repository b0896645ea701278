package daemon_test

import (
	"context"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/internal/config/nodeplan"
	"github.com/failshut/failshut/internal/node"
	"github.com/failshut/failshut/internal/testing/nodetest"
	"github.com/failshut/failshut/supervision"
)

func TestAdminAPIReturnsOnceItsPortIsFree(t *testing.T) {
	withStocks(t, 1, func(r *trader) {
		var taken atomic.Bool
		var attempts, serving, others atomic.Int32
		serve := func(b *supervision.StartContext, count *atomic.Int32) error {
			b.Run(func(ctx context.Context, _ actors.Outside) error {
				count.Add(1)
				defer count.Add(-1)
				<-ctx.Done()
				return nil
			})
			return nil
		}
		api := supervision.DefaultChild("api", func(_ context.Context, b *supervision.StartContext) error {
			if attempts.Add(1); taken.Load() {
				return syscall.EADDRINUSE
			}
			return serve(b, &serving)
		})
		alerts := supervision.DefaultChild("alerts", func(_ context.Context, b *supervision.StartContext) error {
			return serve(b, &others)
		})
		r.Configure = func(_ *nodetest.Process, _ *nodeplan.Plan, env *node.Env) {
			env.Control = []supervision.Child{api, alerts}
		}
		r.start()
		taken.Store(true)
		r.must(r.node().Tree().Inject("control/api", supervision.PanicRun))
		r.Pass(5 * time.Minute)
		if n := attempts.Load(); n < 10 || n > 150 || others.Load() != 1 || !r.isOpen() {
			r.t.Fatalf("%d starts and %d running siblings; want a backoff that disturbs nothing", n, others.Load())
		}
		taken.Store(false)
		r.Until("the admin API", 11*time.Second, func() bool { return serving.Load() == 1 })
	})
}
