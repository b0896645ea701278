package node

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"

	"github.com/failshut/failshut/internal/config/nodeplan"
	"github.com/failshut/failshut/internal/storage/runlog"
	"github.com/failshut/failshut/strategy"
)

// snapshotIdentity holds the values that must match for a snapshot to be restored.
type snapshotIdentity struct {
	name      string
	params    [32]byte // hash of the effective parameters
	build     string   // the declared state version, or else the hash of the executable
	takeovers string   // the latest takeover without a current copy of each account that had one

	// release stands for build in a file of version 1. It is empty if no such file matches.
	release string
}

func identityOf(name string, params []strategy.Param, build string) snapshotIdentity {
	h := sha256.New()
	for _, p := range params {
		_, _ = fmt.Fprintf(h, "%q=%q\n", p.Name, p.Text)
	}
	return snapshotIdentity{name: name, params: [32]byte(h.Sum(nil)), build: build}
}

// snapshotIdentity returns the identity of the snapshots of a strategy that starts now.
func (n *Node) snapshotIdentity(p *nodeplan.StrategyPlan, user any) snapshotIdentity {
	id := identityOf(p.Name, paramsOf(p, user), "")
	if v, declared := user.(strategy.StateVersionHandler); declared {
		id.build = fmt.Sprint("state version ", v.StateVersion())
	} else if n.env.Snapshots != "" {
		id.build, _ = runlog.Executable() // snapshotsOf has logged the error
		id.release = nodeplan.Build()
	}
	// A restore from a backup is left out: the backup holds the snapshots that belong to its journal.
	var takeovers []string
	for _, a := range slices.Sorted(slices.Values(p.Accounts())) {
		if number, _ := n.Risk.Granted(a); number != 0 {
			takeovers = append(takeovers, fmt.Sprint(a, "=", number))
		}
	}
	id.takeovers = strings.Join(takeovers, " ")
	return id
}
