package calendar

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"
)

var (
	xnys = exchange("XNYS", "America/New_York", newYork)
	xlon = exchange("XLON", "Europe/London", london)
	cmes = exchange("CMES", "America/Chicago", chicago)

	builtIn = map[string]func() (*Calendar, error){
		"XNYS": xnys, "NYSE": xnys, "XNAS": xnys, "NASDAQ": xnys, "ARCX": xnys, "XASE": xnys, "BATS": xnys,
		"XLON": xlon, "LSE": xlon,
		"CMES": cmes, "CME": cmes, "XCME": cmes, "GLOBEX": cmes,
	}
)

func exchange(name, zone string, rule func(day) hours) func() (*Calendar, error) {
	return sync.OnceValues(func() (*Calendar, error) {
		loc, err := location(zone)
		if err != nil {
			return nil, err
		}
		return &Calendar{
			name: name, loc: loc, first: civil(firstYear, time.January, 1), last: civil(lastYear, time.December, 31),
			rule: func(date time.Time) Session { return rule(dayFrom(date)).on(date, loc) },
		}, nil
	})
}

// location rejects "Local", because the nodes of a cluster must agree on the sessions.
func location(zone string) (*time.Location, error) {
	loc, err := time.LoadLocation(zone)
	if err != nil || zone == "" || zone == "Local" {
		return nil, fmt.Errorf("unknown time zone %q; use a name such as America/New_York or UTC", zone)
	}
	return loc, nil
}

// Lookup returns a built-in calendar: XNYS (also NYSE, XNAS, NASDAQ), XLON (LSE), CMES (CME), 24/7,
// or 24/7:ZONE for days that start at midnight in that time zone. Only the zone is case-sensitive.
func Lookup(name string) (*Calendar, error) {
	if name == "24/7" {
		return always, nil
	}
	if zone, ok := strings.CutPrefix(name, "24/7:"); ok {
		loc, err := location(zone)
		if err != nil {
			return nil, fmt.Errorf("calendar %s: %w", name, err)
		}
		return Always(loc), nil
	}
	if build, ok := builtIn[strings.ToUpper(name)]; ok {
		return build()
	}
	return nil, fmt.Errorf("unknown calendar %q%s; use XNYS, XLON, CMES, 24/7, 24/7:ZONE or the path of a calendar file",
		name, suggestion(strings.ToUpper(name)))
}

// IsName reports whether [Load] treats s as the name of a built-in calendar rather than as a path.
func IsName(s string) bool {
	return s == "24/7" || strings.HasPrefix(s, "24/7:") || builtIn[strings.ToUpper(s)] != nil
}

// Load returns the built-in calendar with the given name, or else reads the file at that path.
func Load(nameOrPath string) (*Calendar, error) {
	if IsName(nameOrPath) {
		return Lookup(nameOrPath)
	}
	f, err := os.Open(nameOrPath) //nolint:gosec // The user names the file.
	if errors.Is(err, fs.ErrNotExist) && filepath.Ext(nameOrPath) == "" {
		if _, err := Lookup(filepath.Base(nameOrPath)); err != nil {
			return nil, err
		}
	}
	if err != nil {
		return nil, fmt.Errorf("read calendar: %w", err)
	}
	defer func() { _ = f.Close() }()
	return Read(f, nameOrPath)
}

// suggestion names the built-in calendar that is nearest to name, if one is within two edits.
func suggestion(name string) string {
	best, least := "", 3
	for _, known := range append(slices.Sorted(maps.Keys(builtIn)), "24/7") {
		if d := distance(name, known); d < least && 2*d < len(known) {
			best, least = known, d
		}
	}
	if best == "" {
		return ""
	}
	return " (did you mean " + best + "?)"
}

// distance counts the insertions, deletions, replacements and swaps that turn a into b.
func distance(a, b string) int {
	var older, previous []int
	for i := range len(a) + 1 {
		row := make([]int, len(b)+1)
		for j := range row {
			switch {
			case i == 0 || j == 0:
				row[j] = i + j
			case a[i-1] == b[j-1]:
				row[j] = previous[j-1]
			default:
				row[j] = 1 + min(previous[j-1], previous[j], row[j-1])
				if i > 1 && j > 1 && a[i-1] == b[j-2] && a[i-2] == b[j-1] {
					row[j] = min(row[j], 1+older[j-2])
				}
			}
		}
		older, previous = previous, row
	}
	return previous[len(b)]
}
