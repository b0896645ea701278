package history

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/failshut/failshut/market"
)

// record is a Row with what is needed to order and check it. A source sets the prices, the quote
// sizes and the unexported fields.
type record struct {
	Row
	key    int64 // orders the rows: the receive time if there is one, else the stamp
	stamp  int64 // the time as written, in nanoseconds since 1970 UTC
	length int64 // of a bar that states its end, else 0
	volume market.Notional
	id     uint64 // hash of a trade's ID, or 0
	line   int64
	symbol int32 // index in pass.symbols
	offset int32 // of the stamp, in seconds east of UTC
	blank  bool  // the cell of the volume is empty

	actions rowActions
}

// saturate converts a size, to feeds.SaturatedQty if it is too large.
func saturate(size market.Notional) market.Qty {
	q, _ := narrow(size)
	return market.Qty(q)
}

// symbolState is what a pass remembers about a symbol.
type symbolState struct {
	name      market.Symbol
	text      string     // as written
	key, line int64      // of its last row
	carried   rowActions // of rows that keepRegular left out

	derivative bool
	multiplier market.Factor // 0 until a row states it
}

// pass is one reading of a file, in the order of the file.
type pass struct {
	source
	file       *file
	notes      *notes
	bufferSize int
	kind       Kind
	descending bool
	zoned      bool // the first time has a zone
	clock      bool // the first time has a time of day
	symbols    []symbolState
	byText     map[string]int32
	byFolded   map[string]int32 // by the text in capitals and without spaces
	current    int32
	finder     repeatFinder

	// While rows are read ahead of their turn, perhaps on another goroutine, notes is not used.
	early   bool
	noted   noteSet // the kinds that notes had when that began
	counted *notes  // made early, of those kinds; may be nil
	held    *notes  // made early, of other kinds; may be nil

	sample        *sample // in a survey, gets the times of skipped rows, which show the bar length too
	strict        bool    // a flawed row is an error
	lastKey       int64   // of the last row that was not flawed
	rows, misfits int64   // bars, and those whose range does not hold their open and close
}

func (f *file) begin(ctx context.Context, n *notes, bufferSize int) (*pass, error) {
	s, err := f.open(ctx)
	if err != nil {
		return nil, f.errorAt(0, err)
	}
	p := &pass{file: f, notes: n, bufferSize: bufferSize, kind: f.kind, descending: f.descending, byText: map[string]int32{}}
	p.byFolded = map[string]int32{}
	p.finder.ctx = ctx //nolint:fatcontext // It is stored once, not wrapped.
	p.strict = f.options.BadRows == ""
	if p.source, err = f.newSource(s, p); err != nil {
		return nil, f.errorAt(0, err)
	}
	return p, nil
}

func (p *pass) note(n note, line int64) { p.notesFor(n).add(n, p.file, line) }

// notesFor returns where a note belongs. An early one is held back, unless it only raises a count.
func (p *pass) notesFor(n note) *notes {
	if !p.early {
		return p.notes
	}
	to := &p.held
	if n != noteSkipped && p.noted.has(n) {
		to = &p.counted
	}
	if *to == nil {
		*to = &notes{}
	}
	return *to
}

// setFileSymbol gives r the symbol of a file whose rows name none.
func (p *pass) setFileSymbol(r *record) {
	if len(p.symbols) == 0 {
		p.symbols = []symbolState{{name: p.file.symbol}}
	}
	r.symbol = 0
}

const maxSymbols = 1 << 18

// setSymbol gives r the symbol that its row names.
func (p *pass) setSymbol(r *record, text []byte) (err error) {
	if len(p.symbols) > 0 && p.symbols[p.current].text == string(text) {
		r.symbol = p.current
		return nil
	}
	n, ok := p.byText[string(text)]
	if !ok {
		if n, err = p.addSpelling(string(text)); err != nil {
			return err
		}
	}
	r.symbol, p.current = n, n
	return nil
}

// addSpelling returns the index of the symbol that a new text names. Spaces within it become '_', because
// a Symbol has none. Texts that differ only in case or in such spaces may or may not be one symbol.
func (p *pass) addSpelling(text string) (int32, error) {
	words, override := strings.Fields(text), p.file.options.Symbol
	name, folded := cmp.Or(override, market.Symbol(strings.Join(words, "_"))), strings.ToUpper(strings.Join(words, ""))
	n, similar := p.byFolded[folded]
	switch {
	case len(p.byText) == maxSymbols:
		return 0, fmt.Errorf("the file has more than %d symbols", maxSymbols)
	case override == "" && checkDecoded(text) != nil:
		return 0, checkDecoded(text)
	case similar && p.symbols[n].name != name:
		return 0, fmt.Errorf("the symbols %s and %s differ only in case or spaces; spell them alike, or rename one if they are two",
			quote(p.symbols[n].text), quote(text))
	case similar:
	case override != "" && len(p.symbols) > 0:
		return 0, ambiguousf("--symbol is %s, and the file has both %s and %s", override, quote(p.symbols[0].text), quote(text))
	case !name.Valid():
		return 0, ambiguousf("symbol %s is not 1 to 32 visible ASCII characters other than * and @; set --symbol", quote(text))
	default:
		n = int32(len(p.symbols))
		p.symbols = append(p.symbols, symbolState{name: name, text: text})
		p.byFolded[folded] = n
	}
	p.byText[text] = n
	return n, nil
}

// decode reads the next record that is not skipped, and checks its prices.
func (p *pass) decode(r *record) error {
	for {
		err := p.source.next(r)
		switch {
		case err != nil:
		case p.kind == Bars:
			p.rows++
			err = p.checkBar(r)
		case p.kind == Trades && r.Price == 0:
			err = flawf("the price is zero, or rounds to zero at nine decimal places")
		}
		switch {
		case err == nil:
			if p.lastKey = r.key; min(r.Low, r.Price, r.Bid, r.Ask) < 0 {
				p.note(noteNegative, r.line)
			}
			return nil
		case errors.Is(err, io.EOF):
			return cmp.Or(p.file.errorAt(0, p.checkMisfits()), err)
		case isFlaw(err) && (r.actions.split != 0 || r.actions.dividend != 0):
			return p.file.errorAt(r.line, fmt.Errorf("%w; the row states a split or dividend, so it cannot be skipped: "+
				"correct it, or try --bad-rows repair", err))
		case !p.skip(r, err):
			return p.file.errorAt(p.position(), withAdvice(err))
		}
	}
}

// next is like decode, and also checks that the rows of each symbol keep their direction. It skips
// the bars that go back only to repeat earlier ones.
func (p *pass) next(r *record) error {
	if err := p.decode(r); err != nil {
		return err
	}
	s := &p.symbols[r.symbol]
	for s.line != 0 && r.key != s.key && r.key < s.key != p.descending {
		// A flat bar can equal another by chance, in the hour that local clocks repeat.
		chance := p.file.needsZone() && r.High == r.Low && p.finder.rereads == 0
		if p.kind != Bars || chance || !p.finder.repeats(p.file, r) {
			return p.orderError(r, s)
		}
		p.note(noteDuplicate, r.line)
		if err := p.decode(r); err != nil {
			return err
		}
		s = &p.symbols[r.symbol]
	}
	s.key, s.line = r.key, r.line
	return nil
}

func (p *pass) orderError(r *record, s *symbolState) error {
	relation := "goes back from"
	if p.descending {
		relation = "breaks the newest-first order after"
	}
	err := fmt.Errorf("time %s %s %s on %s; sort the rows by time",
		timeText(r.key, r.offset), relation, timeText(s.key, r.offset), p.file.place(s.line))
	return p.file.errorAt(r.line, p.file.clockHint(err, r.key-s.key))
}
