package cluster

import (
	"io"
	"log/slog"
	"net"
	"strings"
	"testing"

	"github.com/hashicorp/raft"
)

func TestClosingOwnConnectionsIsNotLoggedAsError(t *testing.T) {
	for err, want := range map[error]bool{
		&net.OpError{Op: "read", Err: net.ErrClosed}: false, raft.ErrTransportShutdown: false, io.ErrUnexpectedEOF: true,
	} {
		var out strings.Builder
		raftLogger(slog.New(slog.NewTextHandler(&out, nil))).Error("failed to decode incoming command", "error", err)
		if strings.Contains(out.String(), "ERROR") != want {
			t.Errorf("%v: logged %q", err, out.String())
		}
	}
}
