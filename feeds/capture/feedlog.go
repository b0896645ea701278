package capture

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strconv"
	"unicode/utf8"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/market"
)

// A feed log is a header line followed by one line for each input of a feed:
//
//	#failshut-feed-log/1 {"feed":"binance-spot","start":"2026-01-05T14:30:00Z","contracts":[…]}
//	1767623400000000001 up 0
//	1767623400000000002 frame 0 {"stream":…}
//	1767623400000000003 body BTCUSDT {"lastUpdateId":…}
//
// The fields are the receive time in nanoseconds, the kind, the connection or requested symbol, and
// the data. If the data is not one line of text, it is in base64 and the kind ends in "64".
const (
	feedLogMark    = "#failshut-feed-log/"
	feedLogVersion = "1"
	noSymbol       = "*" // not valid as a symbol
)

// kindWords names the inputs that a feed log stores.
var kindWords = [...]string{
	feeds.Packet: "frame", feeds.Body: "body", feeds.Garbled: "garbled", feeds.LineUp: "up", feeds.LineDown: "down",
	feeds.Retry: "retry", feeds.Resent: "resent", feeds.Snapshot: "snapshot",
}

// Header describes a recording in the [FeedLog] container.
type Header struct {
	Feed      string            `json:"feed"`  // name of the feed adapter
	Start     market.Timestamp  `json:"start"` // when recording began
	Contracts []market.Contract `json:"contracts"`
}

func (h Header) validate() error {
	if h.Feed == "" {
		return errors.New("no feed is named")
	}
	for _, c := range h.Contracts {
		if err := c.Validate(); err != nil {
			return err
		}
	}
	return nil
}

// Header returns the header of the first file that is a [FeedLog], if there is one.
func (r *Recording) Header() (Header, bool) { return r.header, r.header.Feed != "" }

func parseHeader(line []byte) (h Header, err error) {
	version, text, _ := bytes.Cut(line[len(feedLogMark):], []byte(" "))
	if string(version) != feedLogVersion {
		return h, fmt.Errorf("feed log version is %.20q, want %s; a newer release may have written the file", version, feedLogVersion)
	}
	if err = json.Unmarshal(text, &h); err == nil {
		err = h.validate()
	}
	if err != nil {
		return h, fmt.Errorf("invalid feed log header: %w", err)
	}
	return h, nil
}

// ErrHeader means that the first line of a [FeedLog] is invalid or of an unknown version.
var ErrHeader = errors.New("capture: cannot read the header")

// feedLog reads a FeedLog.
type feedLog struct {
	lines
	header Header
	data   []byte // decoded base64
}

func newFeedLog(l lines) (*feedLog, error) {
	f := &feedLog{lines: l}
	line, _, err := f.nextLine()
	if err != nil && !errors.Is(err, io.EOF) {
		return nil, err
	}
	if !bytes.HasPrefix(line, []byte(feedLogMark)) {
		return nil, fmt.Errorf("%w: line %d: no header", ErrHeader, f.number)
	}
	if f.header, err = parseHeader(line); err != nil {
		return nil, fmt.Errorf("%w: line %d: %w", ErrHeader, f.number, err)
	}
	return f, nil
}

func (f *feedLog) next() (feeds.Input, error) {
	for {
		line, whole, err := f.nextLine()
		if err != nil {
			return feeds.Input{}, err
		}
		in, ok := f.parse(line)
		if !whole && (!ok || !isComplete(in)) {
			f.torn, f.unread = true, f.unread+f.size
			continue
		}
		if in.Kind == 0 {
			continue
		}
		return in, nil
	}
}

// isComplete reports whether an input whose line has no ending is known to be whole.
func isComplete(in feeds.Input) bool {
	if len(in.Data) == 0 {
		return in.Kind == feeds.LineUp || in.Kind == feeds.LineDown
	}
	return (in.Data[0] == '{' || in.Data[0] == '[') && json.Valid(in.Data)
}

// parse converts a line, to a Garbled input if ok is false. The header of a concatenated file gives
// the zero Input.
func (f *feedLog) parse(line []byte) (in feeds.Input, ok bool) {
	f.cause = ""
	switch {
	case f.size > maxLine+int64(len("\r\n")):
		f.cause = "the line is longer than 4 MiB"
	case bytes.HasPrefix(line, []byte(feedLogMark)):
		if h, err := parseHeader(line); err != nil {
			f.cause = err.Error()
		} else if h.Feed != f.header.Feed {
			f.cause = fmt.Sprintf("a recording of %.40q starts here, in one of %s", h.Feed, f.header.Feed)
		}
	default:
		if in, ok = f.parseInput(line); !ok {
			f.cause = `want "NANOSECONDS KIND SOURCE DATA", as failshut feed record writes it`
		}
	}
	if f.cause != "" {
		return feeds.Input{Kind: feeds.Garbled, Data: line}, false
	}
	return in, true
}

func (f *feedLog) parseInput(line []byte) (in feeds.Input, ok bool) {
	space := []byte(" ")
	stamp, rest, _ := bytes.Cut(line, space)
	word, rest, _ := bytes.Cut(rest, space)
	source, data, _ := bytes.Cut(rest, space)
	word, encoded := bytes.CutSuffix(word, []byte("64"))
	for kind, name := range kindWords {
		if name != "" && name == string(word) {
			in.Kind = feeds.InputKind(kind)
		}
	}
	if in.Recv, ok = digits(stamp); !ok || in.Kind == 0 || len(source) == 0 {
		return in, false
	}
	if in.Data = data; encoded {
		var err error
		if f.data, err = base64.StdEncoding.AppendDecode(f.data[:0], data); err != nil {
			return in, false
		}
		in.Data = f.data
	}
	if in.Kind != feeds.Body {
		n, err := strconv.ParseUint(string(source), 10, 8)
		in.Line = int(n)
		return in, err == nil
	}
	if string(source) != noSymbol {
		in.Symbol = string(source)
	}
	return in, true
}

// appendInput appends the line for in, or nothing if a feed log does not store its kind.
func appendInput(b []byte, in feeds.Input) []byte {
	if int(in.Kind) >= len(kindWords) || kindWords[in.Kind] == "" {
		return b
	}
	text := utf8.Valid(in.Data) && !bytes.ContainsAny(in.Data, "\r\n") && len(bytes.TrimSpace(in.Data)) == len(in.Data)
	b = append(append(strconv.AppendInt(b, int64(max(in.Recv, 0)), 10), ' '), kindWords[in.Kind]...)
	if !text {
		b = append(b, "64"...)
	}
	switch b = append(b, ' '); {
	case in.Kind != feeds.Body:
		b = strconv.AppendInt(b, int64(in.Line), 10)
	case market.Symbol(in.Symbol).Valid():
		b = append(b, in.Symbol...)
	default:
		b = append(b, noSymbol...)
	}
	switch {
	case !text:
		b = base64.StdEncoding.AppendEncode(append(b, ' '), in.Data)
	case len(in.Data) > 0:
		b = append(append(b, ' '), in.Data...)
	}
	return append(b, '\n')
}
