package history

import (
	"cmp"
	"errors"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"
	_ "time/tzdata" // Lean's zones must be known on machines without a zone database
)

var (
	// leanDay matches the name of one day of Lean's data, such as 20140605_aapl_minute_trade. A
	// future also has its expiry.
	leanDay = regexp.MustCompile(`(?i)^(\d{8})_(.+?)_(minute|second|tick)_(trade|quote|openinterest)((?:_\d+){1,2}|_perp)?$`)
	// leanFuture matches the product and the contract month in the name of a future's file.
	leanFuture = regexp.MustCompile(`(?i)^(?:\d{8}_)?(.+?)(?:_minute|_second)?_trade_(\d{6})(?:_?\d+)?$`)
	// leanTime matches a time in Lean's hourly and daily files.
	leanTime = regexp.MustCompile(`^\d{8} \d\d:00$`)
	// leanFolder matches the asset class and market in the path of a file in Lean's data folder.
	leanFolder = regexp.MustCompile(`(?i)(?:^|/)(equity|crypto|cryptofuture|future|forex|cfd|index|option|indexoption|futureoption)/([^/]+)/(?:daily|hour|minute|second|tick)/`)
)

// leanZones holds the time zone of the data of each of Lean's markets, as in its market hours
// database. Crypto is in UTC.
var leanZones = map[string]string{
	"usa": "America/New_York", "india": "Asia/Kolkata", "eurex": "Europe/Berlin", "hkfe": "Asia/Hong_Kong", "krx": "Asia/Seoul",
	"cbot": "UTC", "cfe": "UTC", "cme": "UTC", "comex": "UTC", "ice": "UTC", "nymex": "UTC", "nyseliffe": "UTC", "sgx": "UTC",
}

// leanProducts holds the market whose zone a future has, also outside Lean's folders. DX is the one
// product of ICE that is not in UTC.
var leanProducts = map[string]string{
	"dx": "usa", "hsi": "hkfe", "km": "krx", "nifty": "india", "banknifty": "india", "sensex": "india", "fesx": "eurex",
	"fdax": "eurex", "fdiv": "eurex", "fdxm": "eurex", "fdxs": "eurex", "fsdx": "eurex", "fsmx": "eurex", "ftdx": "eurex",
}

// setLeanZone sets the zone of a file's times. It stays nil for an unknown equity market.
func (l *layout) setLeanZone(class, market, name string) (err error) {
	future := leanFuture.FindStringSubmatch(name)
	if class == "future" && market == "usa" { // an old name for the markets of CME Group
		market = "cme"
	}
	if future != nil && (market == "" || market == "ice") {
		market = cmp.Or(leanProducts[strings.ToLower(future[1])], market)
	}
	switch zone, known := leanZones[market]; {
	case known:
		l.zone, err = time.LoadLocation(zone)
	case class == "future" && (future != nil || market != ""):
		l.zone, l.assumed = time.UTC, []note{noteLeanZone}
	case class != "equity":
		l.zone = time.UTC
	}
	return err
}

// leanLayout returns the layout of Lean's trade bars, or nil if the rows are not Lean's.
func leanLayout(rows []headRow, from origin) (*layout, error) {
	first := rows[0].cells
	name := leanDay.FindStringSubmatch(stem(from.base()))
	class, market := leanClass(rows, from.input, name)
	switch {
	case name == nil && (class == "" || !leanTime.Match(first[0])):
		return nil, nil
	case len(first) != 6 || name != nil && (strings.EqualFold(name[3], "tick") || !strings.EqualFold(name[4], "trade")):
		return nil, errors.New("of Lean's data only trade bars can be read, not quotes, ticks or open interest; use the files named *_trade.zip")
	case !slices.Contains([]string{"equity", "crypto", "cryptofuture", "future"}, class):
		return nil, errors.New("of Lean's data only equities, futures and crypto can be read, not " + class + " data")
	}
	l, err := newLayout(formatLean, strings.Split("time,open,high,low,close,volume", ","), first, nil)
	if err != nil {
		return nil, err
	}
	if class == "equity" {
		l.exponent, l.assumed = -4, []note{noteLeanPrices}
	}
	l.interval = leanInterval(rows, from.input)
	l.derivatives = class == "future" && (market != "" || leanFuture.MatchString(stem(from.base())))
	if err := l.setLeanZone(class, market, stem(from.base())); name == nil || err != nil {
		return l, err
	}
	date, err := (&timeFormat{style: compact}).parse([]byte(name[1]))
	if err != nil {
		return nil, errors.New("the name of the file does not start with a date")
	}
	l.style, l.midnight, l.interval = sinceMidnight, date.wall, time.Minute
	if strings.EqualFold(name[3], "second") {
		l.interval = time.Second
	}
	return l, nil
}

// leanInterval returns the bar length of an hourly or daily file. The steps between the rows of a
// contract that seldom trades do not show it.
func leanInterval(rows []headRow, in input) time.Duration {
	path, _ := filepath.Abs(in.path) // empty on error
	if filepath.Base(filepath.Dir(path)) == "hour" ||
		slices.ContainsFunc(rows, func(r headRow) bool { return leanTime.Match(r.cells[0]) && string(r.cells[0][9:]) != "00:00" }) {
		return time.Hour
	}
	return 24 * time.Hour
}

// leanClass returns the asset class and market of a file that may be Lean's, or "". Outside Lean's
// folders, US equities are told from the other classes by their whole numbers and their names.
func leanClass(rows []headRow, in input, day []string) (class, market string) {
	path, _ := filepath.Abs(in.path) // empty on error, which matches nothing
	if m := leanFolder.FindStringSubmatch(filepath.ToSlash(path) + "/" + in.entry); m != nil {
		return strings.ToLower(m[1]), strings.ToLower(m[2])
	}
	whole := !slices.ContainsFunc(rows, func(r headRow) bool { return !hasShape(r.cells, "?LLLLI") })
	switch named := strings.ToLower(stem(in.path) + "/" + stem(in.entry)); {
	case day == nil && (strings.Contains(named, "_trade") || strings.Contains(named, "_quote")), day != nil && (!whole || day[5] != ""):
		return "future", "" // or crypto, which is read alike
	case whole:
		return "equity", "usa"
	}
	return "", ""
}
