package risk

import (
	"encoding/json"
	"errors"
	"os"

	"github.com/failshut/failshut/internal/storage/atomicfile"
)

// limitsRecord is what a node remembers of the limits in its config file, for its next start.
type limitsRecord struct {
	limits []Limit
	edits  []limitEdit
}

const limitsRecordVersion = 1

// storedLimits is the stored form of a limitsRecord, inside the envelope of addChecksum.
type storedLimits struct {
	Version int           `json:"version"`
	Limits  []storedLimit `json:"limits"`
	Edits   []storedLimit `json:"edits,omitempty"`
}

type storedLimit struct {
	Scope    string `json:"scope"`
	Measure  string `json:"measure"`
	Value    string `json:"value"`
	Lowered  bool   `json:"lowered,omitempty"`  // only of an edit
	Revision uint64 `json:"revision,omitempty"` // only of an edit
}

func storedLimitOf(x limitEdit) storedLimit {
	return storedLimit{x.Scope.String(), x.Measure.String(), x.Value.String(), x.lowered, x.revision}
}

func (r limitsRecord) write(path string) error {
	file := storedLimits{Version: limitsRecordVersion}
	for _, x := range r.limits {
		file.Limits = append(file.Limits, storedLimitOf(limitEdit{Limit: x}))
	}
	for _, x := range r.edits {
		file.Edits = append(file.Edits, storedLimitOf(x))
	}
	return atomicfile.Write(path, addChecksum(file))
}

// readLimitsRecord returns nil if the record is missing or damaged. Every limit that may have been
// edited then needs an operator.
func readLimitsRecord(path string) *limitsRecord {
	text, err := os.ReadFile(path)
	if err != nil {
		return nil
	}
	var file storedLimits
	body, err := verifyChecksum(text)
	if err != nil || json.Unmarshal(body, &file) != nil || file.Version != limitsRecordVersion {
		return nil
	}
	var r limitsRecord
	parse := func(s storedLimit) Limit {
		x, invalid := ParseLimit(s.Scope, s.Measure, s.Value)
		err = errors.Join(err, invalid)
		return x
	}
	for _, s := range file.Limits {
		r.limits = append(r.limits, parse(s))
	}
	for _, s := range file.Edits {
		r.edits = append(r.edits, limitEdit{parse(s), s.Lowered, s.Revision})
	}
	if err != nil {
		return nil
	}
	return &r
}
