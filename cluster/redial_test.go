package cluster

import (
	"errors"
	"fmt"
	"io"
	"net"
	"syscall"
	"testing"
	"testing/synctest"
)

func TestAppendIsRetriedOnlyWhileUnreachableAndWanted(t *testing.T) {
	refused := fmt.Errorf("dial: %w", syscall.ECONNREFUSED)
	for name, tt := range map[string]struct {
		err, want               error
		failures, wanted, calls int
	}{
		"follower returns":      {refused, nil, 30, 1000, 31},
		"long outage":           {refused, nil, 900, 1000, 901},
		"name does not resolve": {&net.OpError{Op: "dial", Err: &net.DNSError{IsNotFound: true}}, nil, 30, 1000, 31},
		"leadership ends":       {refused, refused, 1000, 3, 3},
		"other error":           {io.EOF, io.EOF, 1000, 1000, 1},
	} {
		synctest.Test(t, func(t *testing.T) {
			calls := 0
			err := retryUnreachable(func() error {
				if calls++; calls > tt.failures {
					return nil
				}
				return tt.err
			}, func() bool { return calls < tt.wanted })
			if !errors.Is(err, tt.want) || calls != tt.calls {
				t.Errorf("%s: %v after %d calls, want %v after %d", name, err, calls, tt.want, tt.calls)
			}
		})
	}
}
