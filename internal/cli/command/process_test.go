package command

import (
	"os"
	"os/signal"
	"syscall"
	"testing"
)

func TestSignalThatTheProgramIgnoresStaysIgnored(t *testing.T) {
	signal.Ignore(syscall.SIGPIPE)
	t.Cleanup(func() { // signal.Reset would leave it ignored
		c := make(chan os.Signal, 1)
		signal.Notify(c, syscall.SIGPIPE)
		signal.Stop(c)
	})
	restore := new(Env).IgnoreSignals(syscall.SIGPIPE)
	restore()
	if !signal.Ignored(syscall.SIGPIPE) {
		t.Error("SIGPIPE is no longer ignored, so a write to a closed standard output would end the program")
	}
}
