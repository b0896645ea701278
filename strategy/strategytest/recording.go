package strategytest

import (
	"errors"
	"fmt"

	"github.com/failshut/failshut/strategy"
)

// Recording returns a feed that replays capture files in order, at their recorded times, through
// the node's feed handlers. The format argument takes the same values as `failshut replay
// --format`. The test fails if the recording does not pass verification.
//
// A recording cannot be combined with other feeds. The strategy trades all its instruments, with
// the smallest tick and lot size, unless Setup lists Symbols or Contracts. With a recording,
// [W.CrashEach] does not simulate process kills, because a new process cannot resume in the middle
// of a recording.
func Recording(format string, files ...string) Feed { return recorded{format, files} }

type recorded struct {
	format string
	files  []string
}

var errRecorded = errors.New("a test cannot use a recording together with other market data")

func (r recorded) steps(*scriptBuilder) ([]strategy.Step, error) { return nil, errRecorded }

// record makes r the test's market data source.
func (w *W) record(r recorded) error {
	switch {
	case len(w.trial.Script) > 0 || w.trial.Recording != nil:
		return errRecorded
	case len(r.files) == 0:
		return fmt.Errorf("%s recording has no files, want at least one", r.format)
	}
	w.trial.Recording = &strategy.Recording{Format: r.format, Files: r.files, Symbols: w.setup.Symbols}
	w.trial.Contracts = w.setup.Contracts
	return nil
}
