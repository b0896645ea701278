// Package feenote keeps a fee that the venue charged in another asset in the text of an execution
// report. The report's own fee is in the contract's currency. Every release journals and replicates
// the text, so the note needs no record format of its own. Its syntax is stored, and is permanent.
package feenote

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/failshut/failshut/market"
)

const (
	prefix    = "fee="
	separator = " asset="
)

// Add puts the note before text, so that it survives if a long text is cut.
func Add(text string, amount market.Notional, asset string) string {
	return strings.TrimSpace(fmt.Sprintf("%s%s%s%.32q %s", prefix, amount, separator, asset, text))
}

// Find returns the fee that Add has put in text. The asset is empty if there is none.
func Find(text string) (amount market.Notional, asset string) {
	note, found := strings.CutPrefix(text, prefix)
	if !found {
		return market.Notional{}, ""
	}
	number, rest, _ := strings.Cut(note, separator)
	amount, errAmount := market.ParseNotional(number)
	quoted, errAsset := strconv.QuotedPrefix(rest)
	if errAmount != nil || errAsset != nil {
		return market.Notional{}, ""
	}
	asset, _ = strconv.Unquote(quoted) // QuotedPrefix has checked it
	return amount, asset
}
