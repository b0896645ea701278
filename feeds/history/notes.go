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
	noteBadEnd
	noteOtherRecord
	noteUnmapped
	noteEmptyFile
	noteSkipped
	noteRepaired
	noteNoRangeColumn
	noteOnlyAdjusted
	noteSwappedVolumes
	noteUnknownSide
	noteDatedAtEnd
	noteWeekStart
	noteDayStart
	noteNinjaTrader
	noteHistData
	noteHistDataNewYork
	noteHistDataFixed
	noteHistDataEurope
	noteLeanZone
	noteLatestQuote
	noteSkippedAction
	noteLeanPrices
	noteCoinGecko
	noteExtended
	noteBeforeOpen
	noteNullAction
	noteActionWithoutPrices
	noteMarkInDoubt
	numNotes
)

var noteTexts = [numNotes]string{
	noteRounded:         "numbers were rounded to nine decimals",
	noteNull:            "rows without prices were skipped",
	noteText:            "lines of text among the rows were skipped",
	noteNoVolume:        "missing volumes were read as 0",
	noteNoVolumeColumn:  "no volume column was found",
	noteNoOpenColumn:    "no open column was found, so each bar opens at its close",
	noteWidened:         "high or low was moved to include the open and close",
	noteNegative:        "negative prices were kept, but the price of an order must be above zero",
	noteSerial:          "times were read as spreadsheet serial numbers, counted from 1899-12-30",
	noteDuplicate:       "duplicate rows were skipped",
	noteRepeated:        "trades without an ID that equal the previous trade were kept",
	noteBadEnd:          "end times that are not after the start were ignored",
	noteOtherRecord:     "DBN records other than bars and trades were skipped",
	noteUnmapped:        "instruments without a symbol mapping are named by their ID",
	noteEmptyFile:       "files without rows were skipped",
	noteSkipped:         "flawed rows were skipped",
	noteRepaired:        "flawed bars were repaired",
	noteNoRangeColumn:   "no high or low column was found, so the open and close stand in for it",
	noteOnlyAdjusted:    "the only close is an adjusted one; check that the open, high and low are adjusted too",
	noteSwappedVolumes:  "volume and turnover were in each other's column, and were swapped back",
	noteUnknownSide:     "sides other than buy and sell were read as unknown",
	noteDatedAtEnd:      "weeks or months are dated by their last day, and were read as with --bar-time end; if they start on it, set --bar-time start",
	noteWeekStart:       "weeks were read as starting on their date, which is not a Monday; if they end on it, set --bar-time end",
	noteDayStart:        "days were read as starting at their time in the afternoon; if that is the close, set --bar-time end",
	noteNinjaTrader:     "times were read as NinjaTrader exports them, in UTC and at the end of each bar; see --timezone and --bar-time",
	noteHistData:        "times were read in America/New_York, as is usual for HistData, but no week's end in summer confirms that; see --timezone",
	noteHistDataNewYork: "times were read in America/New_York, as the ends of the weeks show; see --timezone",
	noteHistDataFixed:   "times were read at -05:00 all year, as the ends of the weeks show; see --timezone",
	noteHistDataEurope:  "times were read at -05:00, and at -04:00 during Europe's summer time, as the ends of the weeks show; see --timezone",
	noteLeanZone:        "times were read as UTC, which Lean does not use for futures of Eurex, Hong Kong, India and Korea; keep the file in Lean's folders, or set --timezone",
	noteSkippedAction:   "the split or dividend of a skipped row was not applied; give it with --actions",
	noteLatestQuote:     "a last row that lies within the previous bar was skipped",
	noteLeanPrices:      "prices were divided by 10,000, as in Lean's equity files; set --columns to read them as written",
	noteExtended:        "rows outside regular hours were left out",
	noteBeforeOpen:      "bars that span the open were kept, and may hold prices from before it",
	noteMarkInDoubt:     "a mark before three digits was read as the decimal mark, but the percentages have another; if it separates thousands, set --decimal",
	noteCoinGecko:       "each of CoinGecko's prices was read as the close of a bar that ends at its time",

	noteNullAction:          "empty or NaN dividend and split cells were read as no action",
	noteActionWithoutPrices: "dividends and splits in rows without prices were not applied; give them with --actions",
}

// noteSet has a bit for each kind of note.
type noteSet uint64

const _ noteSet = 1 << (numNotes - 1) // every kind has a bit

func (s noteSet) has(kind note) bool { return s>>kind&1 != 0 }

// notes counts each kind of note and remembers its first place.
type notes struct {
	kinds [numNotes]struct {
		count int64
		file  *file
		line  int64
	}
	seen   noteSet     // the kinds with a count
	flawed []flawedRow // the first maxFlawedRows rows that were skipped
}

func (n *notes) add(kind note, f *file, line int64) {
	seen := &n.kinds[kind]
	if seen.count++; seen.count == 1 {
		seen.file, seen.line = f, line
		n.seen |= 1 << kind
	}
}

// addAll adds notes that were made after those in n.
func (n *notes) addAll(later *notes) {
	for kind, seen := range later.kinds {
		if n.kinds[kind].count == 0 {
			n.kinds[kind] = seen
		} else {
			n.kinds[kind].count += seen.count
		}
	}
	n.seen |= later.seen
	n.flawed = append(n.flawed, later.flawed[:min(len(later.flawed), maxFlawedRows-len(n.flawed))]...)
}

// texts returns one notice for each kind that occurred.
func (n *notes) texts() []string {
	var out []string
	for kind, seen := range n.kinds {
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
		if note(kind) == noteSkipped {
			where += "; the first: " + n.flawed[0].err.Error()
		}
		out = append(out, fmt.Sprintf("%s (%s)", noteTexts[kind], where))
	}
	return out
}
