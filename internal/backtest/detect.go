package backtest

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/feeds/capture"
	"github.com/failshut/failshut/feeds/iex"
	"github.com/failshut/failshut/feeds/itch"
	"github.com/failshut/failshut/feeds/mold"
)

// detectors recognise one packet of each recording format.
var detectors = []struct {
	family  capture.Family
	packets int // how many packets to examine
	match   func(feeds.Input) string
}{
	{capture.Datagrams, 10_000, datagramFormat},
	{capture.Records, 1, recordFormat},
	{capture.Lines, 100, lineFormat},
}

// DetectFormat returns the name of the recording format of files, for [FormatOf]. It returns "" if
// none of them is a recording, so that the caller can read them as history files. Files of
// different formats are an error, and so is a packet capture of an unknown feed.
func DetectFormat(ctx context.Context, files []string) (string, error) {
	var format string
	for i, path := range files {
		found, err := detectFile(ctx, path)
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

func detectFile(ctx context.Context, path string) (string, error) {
	if info, err := os.Stat(path); err != nil {
		return "", err
	} else if !info.Mode().IsRegular() {
		return "", fmt.Errorf("%s is not a regular file; its format cannot be detected", path)
	}
	for _, d := range detectors {
		rec, err := capture.Open(ctx, d.family, []string{path}, nil)
		if err != nil { // another container, or damage that the history reader will report
			continue
		}
		name := firstMatch(rec, d.packets, d.match)
		container := rec.Files()[0].Container
		switch err := errors.Join(rec.Close(), ctx.Err()); {
		case name == binanceFutures:
			return "", fmt.Errorf("%s is a recording of Binance futures; only Binance spot is supported", path)
		case err != nil || name != "":
			return name, err
		}
		if container == capture.Pcap || container == capture.Pcapng {
			return "", fmt.Errorf("%s: no IEX or MoldUDP64 datagram at the start of this packet capture; set --format", path)
		}
	}
	return "", ctx.Err()
}

func firstMatch(rec *capture.Recording, packets int, match func(feeds.Input) string) string {
	for range packets {
		p, err := rec.Next()
		if err != nil {
			break
		}
		if name := match(p.Input); name != "" {
			return name
		}
	}
	return ""
}

func datagramFormat(in feeds.Input) string {
	var h feeds.Header
	if _, ok := (iex.Transport{Protocol: iex.ProtocolDEEP}).Parse(in.Data, &h); ok {
		return "iex-deep10"
	}
	if _, ok := (iex.Transport{Protocol: iex.ProtocolTOPS}).Parse(in.Data, &h); ok {
		return "iex-tops16"
	}
	if _, ok := (mold.Transport{}).Parse(in.Data, &h); ok && h.Count > 0 {
		if msg, _ := (mold.Transport{}).Next(h.Body); isITCH(msg) {
			return "moldudp64-itch50"
		}
	}
	return ""
}

func recordFormat(in feeds.Input) string {
	if isITCH(in.Data) {
		return "itch50"
	}
	return ""
}

func isITCH(msg []byte) bool { return len(msg) > 0 && new(itch.Codec).Check(msg) == feeds.KnownType }

// binanceMarks are parts of the Binance messages that the feed uses.
var binanceMarks = []string{`"depthUpdate"`, `"lastUpdateId"`, `@bookTicker"`, `@trade"`, `@aggTrade"`, `"e":"trade"`, `"e":"aggTrade"`}

// binanceFutures has the same messages as spot but other sequence rules, and is not supported.
const binanceFutures = "binance-futures"

var futuresMarks = []string{`"pu":`, `"e":"bookTicker"`, `"X":"MARKET"`}

func lineFormat(in feeds.Input) string {
	if !bytes.HasPrefix(bytes.TrimSpace(in.Data), []byte("{")) {
		return ""
	}
	has := func(mark string) bool { return bytes.Contains(in.Data, []byte(mark)) }
	switch {
	case slices.ContainsFunc(futuresMarks, has):
		return binanceFutures
	case slices.ContainsFunc(binanceMarks, has):
		return "binance-spot"
	}
	return ""
}
