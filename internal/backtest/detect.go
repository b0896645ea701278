package backtest

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/feeds/capture"
	"github.com/failshut/failshut/feeds/history"
	"github.com/failshut/failshut/feeds/itch"
	"github.com/failshut/failshut/feeds/mold"
)

// examined is how many packets of each family detection looks at.
var examined = []struct {
	family  capture.Family
	packets int
}{{capture.Datagrams, 10_000}, {capture.Records, 1}, {capture.Lines, examinedLines}}

const (
	examinedLines  = 100
	plainTextBytes = 16 << 10 // read by isPlainText
)

// DetectFormat returns the name of the recording format of files, for [RecordingFormat]. It returns
// "" if none of them is a recording, so that the caller can read them as history files. Files of
// different formats are an error, and so is a recording of an unknown feed. A nil registry holds
// the built-in formats.
func DetectFormat(ctx context.Context, r *history.Registry, files []string) (string, error) {
	r = orBuiltin(r)
	var format string
	var head []byte // nil if a registered format could be any text
	if !slices.ContainsFunc(r.Formats(), detectsCustomRecording) {
		head = make([]byte, plainTextBytes)
	}
	for i, path := range files {
		found, err := detectFile(ctx, r, path, head)
		if err != nil {
			return "", err
		}
		if i > 0 && found != format {
			return "", fmt.Errorf("%s is %s and %s is %s; give files of one kind",
				files[0], describeFormat(format), path, describeFormat(found))
		}
		format = found
	}
	return format, nil
}

func describeFormat(name string) string {
	if name == "" {
		return "not a recording"
	}
	return "a recording in format " + name
}

func detectFile(ctx context.Context, r *history.Registry, path string, head []byte) (string, error) {
	if info, err := os.Stat(path); err != nil {
		return "", err
	} else if !info.Mode().IsRegular() {
		return "", fmt.Errorf("%s is not a regular file; its format cannot be detected", path)
	}
	if head != nil && isPlainText(path, head) {
		return "", ctx.Err()
	}
	for _, e := range examined {
		rec, err := capture.Open(ctx, e.family, []string{path}, nil)
		if errors.Is(err, capture.ErrHeader) {
			return "", err
		} else if err != nil { // another container, or damage that the history reader will report
			continue
		}
		name, err := identify(rec, r, e.family, e.packets)
		if err != nil {
			err = fmt.Errorf("%s: %w", path, err)
		}
		if err = errors.Join(err, rec.Close(), ctx.Err()); err != nil || name != "" {
			return name, err
		}
	}
	return "", ctx.Err()
}

// detectsCustomRecording reports whether f recognises recordings of a format that is not built in.
func detectsCustomRecording(f history.Format) bool {
	return f.Recording != nil && f.Detect != nil &&
		!slices.ContainsFunc(recordings, func(builtin history.Format) bool { return builtin.Name == f.Name })
}

// isPlainText reports whether the start of a file, which it reads into head, rules out the built-in
// recording formats. They are compressed, binary, or lines with JSON objects. Trying each of them
// would take longer than parsing years of daily bars.
func isPlainText(path string, head []byte) bool {
	f, err := os.Open(path)
	if err != nil {
		return false
	}
	defer func() { _ = f.Close() }() // read only
	n, err := io.ReadFull(f, head)
	whole, text := errors.Is(err, io.ErrUnexpectedEOF), bytes.TrimPrefix(head[:n], []byte("\ufeff"))
	if err != nil && !whole || len(text) < 4 || bytes.HasPrefix(text, []byte("BZh")) || bytes.IndexByte(text, '{') >= 0 ||
		bytes.HasPrefix(bytes.TrimLeft(text, "\ufeff \t\r\n"), []byte("#")) || // as a feed log does
		slices.ContainsFunc(text[:4], func(c byte) bool { return c < ' ' && c != '\t' || c > '~' }) {
		return false
	}
	lines := 0
	for line := range bytes.Lines(text) {
		if line[0] > ' ' && line[0] <= '~' {
			lines++
		}
		if lines > examinedLines {
			return true
		}
	}
	return whole
}

// identify returns the format that rec names in its header, or else the first that recognises one
// of its first packets.
func identify(rec *capture.Recording, r *history.Registry, family capture.Family, packets int) (string, error) {
	if h, ok := rec.Header(); ok {
		if f, _ := r.Lookup(h.Feed); f.Recording == nil {
			return "", fmt.Errorf("the recording is of feed %.40q, which this binary does not have; use the binary that recorded it", h.Feed)
		}
		return h.Feed, nil
	}
	candidates := slices.DeleteFunc(r.Formats(), func(f history.Format) bool {
		return f.Recording == nil || f.Recording.Family != family || f.Detect == nil
	})
	for range packets {
		p, err := rec.Next()
		if err != nil {
			break
		}
		if n := slices.IndexFunc(candidates, func(f history.Format) bool { return f.Detect(p.Data) }); n >= 0 {
			return candidates[n].Name, nil
		}
	}
	if container := rec.Files()[0].Container; container == capture.Pcap || container == capture.Pcapng {
		return "", errors.New("no IEX or MoldUDP64 datagram at the start of this packet capture; set --format")
	}
	return "", nil
}

func isMoldITCH(datagram []byte) bool {
	var h feeds.Header
	if _, ok := (mold.Transport{}).Parse(datagram, &h); !ok || h.Count == 0 {
		return false
	}
	msg, _ := (mold.Transport{}).Next(h.Body)
	return isITCH(msg)
}

func isITCH(msg []byte) bool { return len(msg) > 0 && new(itch.Codec).Check(msg) == feeds.KnownType }

// binanceMarks are parts of the Binance messages that the feed uses.
var binanceMarks = []string{`"depthUpdate"`, `"lastUpdateId"`, `@bookTicker"`, `@trade"`, `@aggTrade"`, `"e":"trade"`, `"e":"aggTrade"`}

// futuresMarks occur only in futures messages, which follow other sequence rules.
var futuresMarks = []string{`"pu":`, `"e":"bookTicker"`, `"X":"MARKET"`}

// coinMMarks are part of each COIN-M symbol, such as BTCUSD_PERP.
var coinMMarks = []string{"USD_"}

func isBinanceSpot(frame []byte) bool {
	return hasMark(frame, binanceMarks) && !isBinanceFutures(frame) && !hasMark(frame, coinMMarks)
}

func isBinanceUSDM(frame []byte) bool { return isBinanceFutures(frame) && !hasMark(frame, coinMMarks) }

func isBinanceCOINM(frame []byte) bool {
	return hasMark(frame, coinMMarks) && (hasMark(frame, binanceMarks) || isBinanceFutures(frame))
}

// isBinanceFutures also recognises a snapshot by its time, which spot lacks, and an aggregate trade
// with trade IDs by the absence of spot's field "M".
func isBinanceFutures(frame []byte) bool {
	has := func(mark string) bool { return hasMark(frame, []string{mark}) }
	return hasMark(frame, futuresMarks) || has(`"lastUpdateId"`) && has(`"E":`) || has(`"e":"aggTrade"`) && has(`"f":`) && !has(`"M":`)
}

// hasMark reports whether frame is a JSON object that contains one of the marks.
func hasMark(frame []byte, marks []string) bool {
	return bytes.HasPrefix(bytes.TrimSpace(frame), []byte("{")) &&
		slices.ContainsFunc(marks, func(mark string) bool { return bytes.Contains(frame, []byte(mark)) })
}
