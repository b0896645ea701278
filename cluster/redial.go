package cluster

import (
	"context"
	"errors"
	"syscall"
	"time"
)

const (
	redialEvery = 100 * time.Millisecond
	maxRedials  = 100
)

// retryRefused repeats send while the peer refuses the connection and wanted returns true.
//
// hashicorp/raft doubles its wait after each failed append, up to 10 s, and does not notice when
// the follower returns. Retrying here keeps its failure count low during a restart, so the follower
// receives the log as soon as it listens.
func retryRefused(send func() error, wanted func() bool) error {
	err := send()
	for range maxRedials {
		if !errors.Is(err, syscall.ECONNREFUSED) || !wanted() {
			break
		}
		pause(context.Background(), redialEvery)
		if wanted() {
			err = send()
		}
	}
	return err
}
