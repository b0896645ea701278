package cluster

import (
	"context"
	"errors"
	"net"
	"syscall"
	"time"
)

const redialEvery = 100 * time.Millisecond

// retryUnreachable repeats send while it cannot connect to the peer and wanted returns true.
//
// hashicorp/raft doubles its wait after each failed append, up to 10 s, and does not notice when
// the follower returns. Retrying here keeps its failure count low during an outage, so the follower
// receives the log as soon as it listens.
func retryUnreachable(send func() error, wanted func() bool) error {
	err := send()
	for unreachable(err) && wanted() {
		pause(context.Background(), redialEvery)
		if wanted() {
			err = send()
		}
	}
	return err
}

// unreachable reports whether err shows that no connection was made, so nothing was sent. That
// includes a DNS name that does not resolve while its container is being replaced.
func unreachable(err error) bool {
	op, ok := errors.AsType[*net.OpError](err)
	return ok && op.Op == "dial" || errors.Is(err, syscall.ECONNREFUSED)
}
