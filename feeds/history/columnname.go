package history

import (
	"regexp"
	"slices"
	"strings"
	"unicode"
)

var (
	// numbering matches the start of "1. open".
	numbering = regexp.MustCompile(`^\d+\. `)
	// remark matches the end of "Open (USD)".
	remark = regexp.MustCompile(`\(.*\)|\[.*\]`)
	// unitText matches a remark that is only a unit, such as "$", "Rs." or "in USD/oz".
	unitText = regexp.MustCompile(`(?i)^(?:in )?(\p{Sc}|[a-z]{0,4}[$.]?|dollars?|euros?|cents|pence|points|shares|units|contracts)(?:/\w+)?$`)
	// tickerPrefix matches the start of "AAPL.Open" and "BRK.B.Open".
	tickerPrefix = regexp.MustCompile(`^([A-Z0-9^=.-]+)\.(\pL.*)$`)
)

// qualifiers are short words that make a column something other than the price or volume of its
// row, and so are neither a unit nor a ticker.
var qualifiers = strings.Fields(`prev prv pre prior previous yest old lag next fwd post adj bid ask mid avg mean vwap twap wap
	ma sma ema max min ath ytd year yr week wk chg change pct diff delta ratio log norm osc net buy sell up down k m mn mln bn cr lacs lakh`)

func isQualifier(word string) bool {
	return slices.Contains(qualifiers, strings.ToLower(strings.TrimSuffix(word, ".")))
}

// normalize reduces a column name to lower-case letters and digits. It drops a number before the
// name, and a remark after it unless that changes the meaning, as in "High (52 weeks)".
func normalize(name string) string {
	if !strings.ContainsFunc(name, func(r rune) bool { return r > 'z' || !isLetter(byte(r)) }) {
		return strings.ToLower(name)
	}
	name = numbering.ReplaceAllString(name, "")
	if at := remark.FindStringIndex(name); at != nil {
		bare, unit := squeeze(name[:at[0]]+name[at[1]:]), unitText.FindStringSubmatch(strings.TrimSpace(name[at[0]+1:at[1]-1]))
		isAmount := slices.ContainsFunc(roleNames[colOpen:colAskSize+1], func(names []string) bool { return slices.Contains(names, bare) })
		if bare != "" && (!isAmount || unit != nil && !isQualifier(unit[1])) {
			return bare
		}
	}
	return squeeze(name)
}

var changeMarks = strings.NewReplacer("%", "pct", "+/-", "chg", "±", "chg")

func squeeze(name string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsLetter(r) || unicode.IsDigit(r) {
			return unicode.ToLower(r)
		}
		return -1
	}, changeMarks.Replace(name))
}

// isPriceName reports whether a normalized name is that of a price column.
func isPriceName(name string) bool {
	r, ok := rolesByName[name]
	return ok && r.role >= colOpen && r.role <= colAsk
}

// columnNames normalizes the names of a header. A word before a full stop counts as a ticker, and
// is dropped, only if every price column has it: "AAPL.Close" is the close, but "PREV.CLOSE" is not.
func columnNames(header []string) []string {
	names := make([]string, len(header))
	tickers := map[string]bool{}
	for i, name := range header {
		if names[i] = normalize(name); isPriceName(names[i]) {
			tickers[""] = true
		} else if m := tickerPrefix.FindStringSubmatch(name); m != nil && isPriceName(normalize(m[2])) {
			tickers[m[1]] = true
		}
	}
	for ticker := range tickers {
		// Some qualifiers, such as MA, are tickers too. Those come with an open and a volume.
		hasPrefix := func(role role) bool {
			return slices.ContainsFunc(header, func(name string) bool {
				rest, ok := strings.CutPrefix(name, ticker+".")
				return ok && rolesByName[normalize(rest)].role == role
			})
		}
		if len(tickers) > 1 || ticker == "" || isQualifier(ticker) && (!hasPrefix(colOpen) || !hasPrefix(colVolume)) {
			break
		}
		for i, name := range header {
			if rest, ok := strings.CutPrefix(name, ticker+"."); ok {
				names[i] = normalize(rest)
			}
		}
	}
	return names
}
