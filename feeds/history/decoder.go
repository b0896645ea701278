package history

import (
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/failshut/failshut/market"
)

// useDecoder completes the detection of a file in a registered format.
func (f *file) useDecoder(format Format) error {
	if o := f.options; o.Columns+o.DateOrder+o.Decimal+o.BarTime != "" {
		return ambiguousf("--columns, --date-order, --decimal and --bar-time do not apply to format %s", format.Name)
	}
	f.format, f.unit, f.multiSymbol = format.Name, "row", true
	fallback := f.options.Symbol
	if fallback == "" {
		fallback = symbolFromNames(f.format, f.entry, f.path)
	}
	f.newSource = func(s *stream, p *pass) (source, error) {
		d, err := format.Open(s)
		if err == nil && d == nil {
			err = fmt.Errorf("format %s returned no Decoder", format.Name)
		}
		if errors.Is(err, io.EOF) {
			err = errNoRows
		}
		if err != nil {
			return nil, errors.Join(err, s.Close())
		}
		p.zoned, p.clock = true, true
		return &decoderSource{Closer: s, decoder: d, pass: p, fallback: []byte(fallback)}, nil
	}
	return nil
}

// decoderSource validates the rows of a Decoder and converts them to records.
type decoderSource struct {
	io.Closer
	decoder  Decoder
	pass     *pass
	fallback []byte // the symbol of rows that name none
	count    int64
	row      Row
	symbol   []byte
}

func (d *decoderSource) position() int64 { return d.count }

func (d *decoderSource) next(r *record) error {
	d.count++
	d.row = Row{}
	in := &d.row
	if err := d.decoder.Next(in); err != nil {
		return err
	}
	if d.pass.kind == "" {
		d.pass.kind = in.Kind
	}
	if err := checkRow(in, d.pass.kind); err != nil {
		return err
	}
	*r = record{line: d.count, key: int64(in.Time), stamp: int64(in.Time)}
	switch in.Kind {
	case Bars:
		r.Open, r.High, r.Low, r.Close, r.volume = in.Open, in.High, in.Low, in.Close, widen(int64(in.Qty))
		r.key, r.stamp, r.length = int64(in.Start), int64(in.Start), int64(in.Time-in.Start)
	case Trades:
		r.Price, r.Aggressor, r.volume = in.Price, in.Aggressor, widen(int64(in.Qty))
	case Quotes:
		r.Bid, r.Ask, r.BidQty, r.AskQty = in.Bid, in.Ask, in.BidQty, in.AskQty
	}
	if in.Symbol == "" {
		return d.pass.setSymbol(r, d.fallback)
	}
	d.symbol = append(d.symbol[:0], in.Symbol...)
	return d.pass.setSymbol(r, d.symbol)
}

// checkRow checks what the parsers of the built-in formats guarantee.
func checkRow(r *Row, kind Kind) error {
	inRange := func(t market.Timestamp) bool { return t != 0 && int64(t) >= earliest && int64(t) < latest }
	switch {
	case r.Kind != Bars && r.Kind != Trades && r.Kind != Quotes:
		return fmt.Errorf("the row's kind is %q, want bars, trades or quotes", r.Kind)
	case r.Kind != kind:
		return fmt.Errorf("the file mixes %s and %s; split it by kind", kind, r.Kind)
	case !inRange(r.Time):
		return fmt.Errorf("the row's time is %d, want nanoseconds since 1970 for a year from 1900 to 2189", r.Time)
	case kind == Bars && (!inRange(r.Start) || r.Start >= r.Time || r.Time.Time().Sub(r.Start.Time()) > 367*24*time.Hour):
		return fmt.Errorf("the bar is from %s to %s, want a start before its end and a length of at most a year", r.Start, r.Time)
	case min(r.Qty, r.BidQty, r.AskQty) < 0:
		return fmt.Errorf("quantity %s is negative", min(r.Qty, r.BidQty, r.AskQty))
	case r.Aggressor != 0 && r.Aggressor != market.Buy && r.Aggressor != market.Sell:
		return fmt.Errorf("the aggressor is %d, want buy, sell or 0", r.Aggressor)
	}
	return nil
}
