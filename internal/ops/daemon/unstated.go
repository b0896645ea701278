package daemon

import (
	"slices"

	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/internal/config/nodeplan"
	"github.com/failshut/failshut/internal/journal"
	"github.com/failshut/failshut/internal/node/redeploy"
	"github.com/failshut/failshut/strategy"
)

// CheckStated adds the settings that f leaves open to f.Mistakes. f must have passed Check.
func CheckStated(f *config.File, defs strategy.Defs) {
	if plan, err := nodeplan.FromFile(f.WithPlaceholders(), defs); !f.Reject("", err) {
		f.Mistakes = append(f.Mistakes, config.MistakesOf(plan.UnstatedIn(f))...)
	}
}

// unstatedError refuses a start. It counts as nodeplan.ErrKind, like other errors in a valid file.
type unstatedError string

func (e unstatedError) Error() string      { return string(e) }
func (unstatedError) Is(target error) bool { return target == nodeplan.ErrKind }

// refuseUnstated returns an error if the file of a plan leaves a setting open, and a refusal can strand
// nothing: the node has no peers, and its journal in dir has no position and no order. Any other node
// starts, and lets the strategies concerned only exit.
func refuseUnstated(plan *nodeplan.Plan, file string, disk journal.FS, dir string) error {
	if len(plan.Unstated) == 0 || len(plan.Others) > 0 {
		return nil
	}
	held, err := redeploy.Read(journal.ReplayDir(disk, dir), nil)
	isFlat := err == nil && !slices.ContainsFunc(held, func(h redeploy.Held) bool { return len(h.Instruments()) > 0 })
	if !isFlat { // the start of the journal reports any damage
		return nil
	}
	return unstatedError(config.MistakesOf(plan.Unstated).Text(file))
}
