package main

import (
	"log/slog"
	"testing"

	"github.com/failshut/failshut/internal/testing/tier"
)

// blockedWriter blocks until it is closed.
type blockedWriter chan struct{}

func (w blockedWriter) Write(b []byte) (int, error) {
	<-w
	return len(b), nil
}

func TestNodeDoesNotWaitForTheProgramsLogger(t *testing.T) {
	tier.Long(t)
	blocked := make(blockedWriter)
	defer close(blocked)
	o := initialized(t)
	o.Log = slog.New(slog.NewTextHandler(blocked, nil))
	node, err := newApp(nil).Start(limited(t), o)
	must(t, err)
	must(t, node.Ready(limited(t)))
	command(t, "trip", addr(o), "--reason", "test", "--wait", "1m")
	must(t, node.Stop(limited(t)))
}
