package risklog

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"iter"

	"github.com/failshut/failshut/internal/journal"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/risk/plain"
)

// ErrForeign says that a record is none of a decision log, or of another version.
var ErrForeign = errors.New("no decision log")

// Replay is what came of a log that was judged again.
type Replay struct {
	Records uint64      // of refusals and of modes
	Judged  uint64      // refusals that were judged again
	Lost    uint64      // records that are missing
	First   *Difference // the first refusal that came out otherwise
	Damage  error       // the first damage of the files
}

// Difference is a refusal that is judged otherwise now.
type Difference struct {
	Record uint64 // its number in the log
	Of     Refusal
	Got    risk.Refusal // the zero one: the order may leave
	Input  bool         // the case is not the one that was judged
}

// Judge judges every refusal of a log again. It gives each record to see, which may be nil: a refusal, or a change of a mode. It reads to the end, or to the first error: a record
// that is none of such a log, or of another version.
func Judge(records iter.Seq2[journal.Record, error], see func(*Refusal, *Mode)) (r Replay, err error) {
	for x, err := range records {
		switch {
		case err != nil:
			r.Damage = cmp.Or(r.Damage, err)
			continue
		case x.Kind == journal.KindEpoch:
			if of, err := journal.DecodeEpochBody(x.Body); err == nil && of.Group != group {
				return r, fmt.Errorf("%w: it is the journal of group %q, want %q", ErrForeign, of.Group, group)
			}
			continue
		case x.Version < 1 || x.Version > recordVersion:
			return r, fmt.Errorf("record %d: %w: version = %d, want 1 to %d", x.LSN, ErrForeign, x.Version, recordVersion)
		}
		if err := r.take(x, see); err != nil {
			return r, fmt.Errorf("record %d: %w", x.LSN, err)
		}
	}
	return r, nil
}

func (r *Replay) take(x journal.Record, see func(*Refusal, *Mode)) error {
	var no *Refusal
	var mode *Mode
	var gap lost
	err := json.Unmarshal(x.Body, &gap)
	switch x.Kind {
	case kindLost:
	case kindMode:
		mode = &Mode{}
		err = cmp.Or(err, json.Unmarshal(x.Body, mode))
	case kindRefusal:
		no = &Refusal{}
		err = cmp.Or(err, json.Unmarshal(x.Body, no))
		if err == nil {
			err = r.judge(uint64(x.LSN), no)
		}
	default:
		return fmt.Errorf("%w: kind = %d", ErrForeign, x.Kind)
	}
	if err != nil {
		return err
	}
	r.Lost += gap.Lost
	if x.Kind == kindLost {
		return nil
	}
	r.Records++
	if see != nil {
		see(no, mode)
	}
	return nil
}

func (r *Replay) judge(record uint64, no *Refusal) error {
	var c risk.Case
	if err := json.Unmarshal(no.Case, &c); err != nil {
		return fmt.Errorf("its case: %w", err)
	}
	r.Judged++
	got, altered := plain.Judge(c), hash(no.Case) != no.Input
	if r.First == nil && (altered || got != no.Ruling()) {
		r.First = &Difference{record, *no, got, altered}
	}
	return nil
}
