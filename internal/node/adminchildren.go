package node

import (
	"context"
	"time"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/internal/control"
	"github.com/failshut/failshut/supervision"
)

// AttachAdmin adds the admin API server and its supporting actors to the tree. cert is the server's
// TLS certificate, or nil. Call it before Start.
func (n *Node) AttachAdmin(server supervision.Child, cert *control.Papers) {
	n.world.Control = []supervision.Child{server, n.observer(), n.rulingsChild()}
	if n.papers = cert; cert != nil {
		n.world.Control = append(n.world.Control, papersChild(cert))
	}
}

// observeEvery is how often whoever waits at the door looks again, should nothing have rung.
const observeEvery = 100 * time.Millisecond

// observer rings the node's bell now and then, so that a wait at the door needs no clock.
func (n *Node) observer() supervision.Child {
	c := supervision.DefaultChild("observer", func(_ context.Context, b *supervision.Birth) error {
		b.Run(func(ctx context.Context, out actors.Outside) error {
			for {
				if err := out.Until(ctx, out.Now().Add(observeEvery)); err != nil {
					return err
				}
				n.bell.ring()
			}
		})
		return nil
	})
	c.Watchdog = n.plan.Supervision.Watchdogs.Control
	return c
}

// renewEvery is how often the files of the door's certificate are read again.
const renewEvery = time.Second

// papersChild keeps the certificate as its files are. It is no part of the door, so that a disk that hangs under the files keeps nobody out.
func papersChild(p *control.Papers) supervision.Child {
	return supervision.DefaultChild("certificate", func(_ context.Context, b *supervision.Birth) error {
		b.Run(func(ctx context.Context, out actors.Outside) error {
			return p.Keep(ctx, func(ctx context.Context) error { return out.Until(ctx, out.Now().Add(renewEvery)) }, b.Log())
		})
		return nil
	})
}
