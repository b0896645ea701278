package cluster

import (
	"log"
	"os"
	"reflect"
)

// raft-wal links etcd's capnslog, whose init function redirects the standard logger, and with it
// slog.Default: to its own format, or to journald if the parent process is PID 1. Undo that, because
// the logger belongs to the program.
func init() {
	if reflect.TypeOf(log.Writer()).PkgPath() == "github.com/coreos/pkg/capnslog" {
		log.SetOutput(os.Stderr)
		log.SetFlags(log.LstdFlags)
	}
}
