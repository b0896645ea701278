package history

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"
	"unicode/utf8"

	"github.com/failshut/failshut/market"
)

// Message is data for a strategy that is not a price: a line of [ReadMessages], or a row of
// [ReadSeries].
type Message struct {
	// Time is when the data became known. For a date or a month, that is its end.
	Time market.Timestamp
	File string
	Line int64

	Topic, Strategy string // of a line; Strategy may be empty
	Data            []byte // of a line, as JSON; may be empty
	Cells           []Cell // of a row
}

// ReadMessages reads a file of JSON lines with the fields time, topic, and optionally data and
// strategy. It returns them in order of time, and notices of what it assumed. Of o, only Timezone
// and DateOrder apply. Errors are of type [*Error].
func ReadMessages(ctx context.Context, path string, o Options) (messages []Message, notices []string, err error) {
	return readTimed(ctx, path, o, (*timedFile).parseLines)
}

// timedFile is a file of messages or a series, while it is read.
type timedFile struct {
	options  Options
	messages []Message
	times    [][]byte // of each message, as written
	notices  []string
}

// readTimed reads each entry of path with parse, which also returns the line of its error.
func readTimed(ctx context.Context, path string, o Options, parse func(*timedFile, []byte) (int64, error)) (all []Message, notices []string, err error) {
	inputs, err := inputsOf(path)
	if err != nil {
		return nil, nil, &Error{File: path, Err: err}
	}
	for _, in := range inputs {
		text, err := readAll(ctx, in)
		if err != nil {
			return nil, nil, &Error{File: in.name, Err: err}
		}
		f := &timedFile{options: o}
		if line, err := parse(f, bytes.TrimPrefix(text, []byte("\ufeff"))); err != nil {
			return nil, nil, (&file{input: in, unit: "line"}).errorAt(line, err)
		}
		for _, m := range f.messages {
			m.File = in.name
			all = append(all, m)
		}
		for _, notice := range f.notices {
			notices = append(notices, in.name+": "+notice)
		}
	}
	slices.SortStableFunc(all, func(a, b Message) int { return cmp.Compare(a.Time, b.Time) })
	return all, notices, nil
}

func (f *timedFile) parseLines(text []byte) (line int64, err error) {
	if bytes.IndexByte(text, '\n') < 0 {
		text = bytes.ReplaceAll(text, []byte("\r"), []byte("\n"))
	}
	for row := range bytes.Lines(text) {
		line++
		if row = trim(bytes.TrimPrefix(row, []byte("\ufeff"))); len(row) == 0 || row[0] == '#' {
			continue
		}
		if !utf8.Valid(row) {
			return line, errors.New("the line is not UTF-8 text; save the file as UTF-8")
		}
		if err := f.parseLine(row, line); err != nil {
			return line, fmt.Errorf(`%w; want one object a line, such as {"time": "2024-01-31T14:30:00Z", "topic": "news", "data": 1}`, err)
		}
	}
	_, line, err = f.setTimes(false)
	return line, err
}

func (f *timedFile) parseLine(row []byte, line int64) error {
	var m struct {
		Time, Data      json.RawMessage
		Topic, Strategy string
	}
	d := json.NewDecoder(bytes.NewReader(row))
	d.DisallowUnknownFields()
	switch err := d.Decode(&m); {
	case row[0] != '{':
		return errors.New("the line is not a JSON object")
	case err != nil:
		return err
	case d.InputOffset() < int64(len(row)):
		return errors.New("text follows the object")
	case isNull(m.Time):
		return errors.New("time is missing")
	case m.Topic == "":
		return errors.New("topic is missing")
	}
	when := string(m.Time)
	_ = json.Unmarshal(m.Time, &when) // a number stays as written
	if string(m.Data) == "null" {
		m.Data = nil
	}
	f.messages = append(f.messages, Message{Line: line, Topic: m.Topic, Strategy: m.Strategy, Data: m.Data})
	f.times = append(f.times, trim([]byte(when)))
	return nil
}

// setTimes sets the Time of each message, and returns the times as written. If daily is set, a file
// in which every time is midnight has dates.
func (f *timedFile) setTimes(daily bool) (written []time.Time, line int64, err error) {
	stamps, line, err := f.parseTimes()
	if err != nil {
		return nil, line, err
	}
	all := func(holds func(stamp) bool) bool {
		return len(stamps) > 1 && !slices.ContainsFunc(stamps, func(s stamp) bool { return !holds(s) })
	}
	if daily = daily && all(func(s stamp) bool { return s.wall%day == 0 }); daily && stamps[0].clock {
		f.notices = append(f.notices, "every time is midnight, so each row counts as a date and is delivered when that day ends")
	}
	if daily && !isMonth(f.times[0]) && all(func(s stamp) bool { return time.Unix(0, s.wall).UTC().Day() == 1 }) {
		f.notices = append(f.notices, "every date is the first of a month; if it names the period and not the day of publication, the strategy sees each value too early")
	}
	zone := localZone{location: cmp.Or(f.options.Timezone, time.UTC)}
	if slices.ContainsFunc(stamps, func(s stamp) bool { return s.clock && !s.zoned }) {
		f.notices = append(f.notices, fmt.Sprintf("times without a zone are read in %s", zone.location))
	}
	for n, s := range stamps {
		known := s
		if !s.clock && isMonth(f.times[n]) {
			known.wall = time.Unix(0, s.wall).UTC().AddDate(0, 1, 0).UnixNano()
		} else if !s.clock || daily {
			known.wall += day
		}
		at, exists := zone.latest(s)
		if !exists && s.wall%day != 0 {
			return nil, f.messages[n].Line, ambiguousf("time %s does not exist in %s, where clocks skip that hour; check --timezone", quote(f.times[n]), zone.location)
		}
		end, _ := zone.latest(known)
		written, f.messages[n].Time = append(written, at), market.StampOf(end)
	}
	return written, 0, nil
}

const timeExamples = "2021-03-15T14:30:00Z, 2021-03-15, 2021-03 or Mar 2021"

func (f *timedFile) parseTimes() (stamps []stamp, line int64, err error) {
	if len(f.times) == 0 {
		return nil, 0, errNoRows
	}
	e := evidence{orders: []string{"dmy", "mdy", "ymd"}}
	if f.options.DateOrder != "" {
		e.orders = []string{f.options.DateOrder}
	}
	for n, cell := range f.times {
		e.addDate(cell, f.messages[n].Line)
	}
	c := conventions{timeFormat: timeFormat{mark: '.', zoneName: f.options.Timezone != nil}}
	if c.order, err = e.dateOrder(); err != nil {
		return nil, e.dateLine, err
	}
	for n, cell := range f.times {
		var s stamp
		var ok bool
		if c.style, ok = styleOf(cell); !ok || len(cell) == 0 {
			err = errTime
		} else {
			s, err = c.parse(cell)
		}
		if err != nil {
			if err = c.describe(cell, err); errors.Is(err, errTime) {
				err = fmt.Errorf("%w; want a form such as %s", err, timeExamples)
			}
			return nil, f.messages[n].Line, fmt.Errorf("time %s %w", quote(cell), err)
		}
		stamps = append(stamps, s)
	}
	return stamps, 0, nil
}

// isMonth reports whether a date has no day, as in "2024-01" and "Jan 2024".
func isMonth(date []byte) bool {
	parts := 0
	for len(date) > 0 {
		_, width, rest := leadingInt(date, 8)
		word, after := leadingWord(date)
		switch {
		case width > 4:
			return false
		case width > 0:
			date, parts = rest, parts+1
		case len(word) > 0:
			date, parts = after, parts+1
		default:
			date = date[1:]
		}
	}
	return parts == 2
}

// latest returns the instant of s, or the later of two in the hour that repeats. exists is false in
// the hour that is skipped.
func (z *localZone) latest(s stamp) (at time.Time, exists bool) {
	offset, exists := s.offset, true
	if !s.zoned {
		_, offset, exists = z.offsets(s.wall)
	}
	return timeAt(s.wall-int64(offset)*second, offset), exists
}
