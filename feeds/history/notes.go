package history

import (
	"fmt"
	"path/filepath"
)

// note is a kind of input that is accepted with a notice.
type note int

const (
	noteRounded note = iota
	noteNull
	noteText
	noteNoVolume
	noteNoVolumeColumn
	noteNoOpenColumn
	noteWidened
	noteNegative
	noteSerial
	noteDuplicate
	noteRepeated
	noteOverlap
	noteBadEnd
	noteOtherRecord
	noteUnmapped
	noteEmptyFile
	numNotes
)

var noteTexts = [numNotes]string{
	noteRounded:        "numbers were rounded to nine decimals",
	noteNull:           "rows without prices were skipped",
	noteText:           "lines of text among the rows were skipped",
	noteNoVolume:       "missing volumes were read as 0",
	noteNoVolumeColumn: "no volume column was found",
	noteNoOpenColumn:   "no open column was found, so each bar opens at its close",
	noteWidened:        "high or low was moved to include the open and close",
	noteNegative:       "negative prices were kept, but the price of an order must be above zero",
	noteSerial:         "times were read as spreadsheet serial numbers, counted from 1899-12-30",
	noteDuplicate:      "duplicate rows were skipped",
	noteRepeated:       "trades without an ID that equal the previous trade were kept",
	noteOverlap:        "bars that start before the previous bar ends were shortened",
	noteBadEnd:         "end times that are not after the start were ignored",
	noteOtherRecord:    "DBN records other than bars and trades were skipped",
	noteUnmapped:       "instruments without a symbol mapping are named by their ID",
	noteEmptyFile:      "files without rows were skipped",
}

// notes counts each kind of note and remembers its first place.
type notes [numNotes]struct {
	count int64
	file  *file
	line  int64
}

func (n *notes) add(kind note, f *file, line int64) {
	if n[kind].count++; n[kind].count == 1 {
		n[kind].file, n[kind].line = f, line
	}
}

// texts returns one notice for each kind that occurred.
func (n *notes) texts() []string {
	var out []string
	for kind, seen := range n {
		if seen.count == 0 {
			continue
		}
		where := filepath.Base(seen.file.name)
		if seen.line != 0 {
			where += ", " + seen.file.place(seen.line)
		}
		if seen.count > 1 {
			where += fmt.Sprintf(" and %d more", seen.count-1)
		}
		out = append(out, fmt.Sprintf("%s (%s)", noteTexts[kind], where))
	}
	return out
}
