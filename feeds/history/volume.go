package history

import (
	"math"
	"regexp"
	"slices"
	"strings"

	"github.com/failshut/failshut/market"
)

// volumeIn matches the name of a volume in a given asset, such as "Volume BTC" or "Volume_(USD)".
var volumeIn = regexp.MustCompile(`(?i)^volume[ _]*[(\[]?(?:in )?(\p{Sc}|\d*[a-z]{2,10}\d?)[)\]]?$`)

// quoteAssets are the assets in which a volume is taken to be turnover, unless the row's symbol
// starts with one.
var quoteAssets = strings.Fields("$ € £ ¥ ₹ USD USDT USDC BUSD FDUSD EUR GBP JPY KRW INR CNY CURRENCY QUOTE TO")

// assetOf returns the asset that a volume column names, in upper case, or "".
func assetOf(name string) string {
	m := volumeIn.FindStringSubmatch(name)
	if m == nil || isQualifier(m[1]) {
		return ""
	}
	asset := strings.ToUpper(m[1])
	if len(asset) > 5 && asset != m[1] && asset != "CURRENCY" { // a word, not a code
		return ""
	}
	return asset
}

// isUnitCount reports whether name is German or Portuguese for the number of shares or contracts.
// Beside it, "Volumen" or "Volume" is turnover, as in the exports of Ariva and Nelogica's Profit.
func isUnitCount(name string) bool {
	return slices.Contains([]string{"stuecke", "stücke", "quantidade"}, squeeze(name))
}

// resolveVolume prefers a count of units. Otherwise it chooses among volumes that name their
// asset, unless another column is the volume. The volume is the one in the traded asset; the one in
// the quote currency is turnover.
func (g *group) resolveVolume(header []string, first [][]byte) error {
	for i, name := range header {
		if isUnitCount(name) && !slices.Contains(g.columns[:], i) {
			g.turnover = g.columns[colVolume] + 1
			g.columns[colVolume] = i
			return nil
		}
	}
	if g.has(colVolume) {
		return nil
	}
	symbol := strings.ToUpper(string(cellAt(first, g.columns[colSymbol])))
	var base, quote []int
	for i, name := range header {
		switch asset := assetOf(name); {
		case asset == "" || slices.Contains(g.columns[:], i):
		case !strings.HasPrefix(symbol, asset) && (strings.HasSuffix(symbol, asset) || slices.Contains(quoteAssets, asset)):
			quote = append(quote, i)
		default:
			base = append(base, i)
		}
	}
	switch {
	case len(base) > 1:
		return errTie(colVolume, header, base[0], base[1])
	case len(base) == 1:
		g.columns[colVolume] = base[0]
		if len(quote) == 1 {
			g.turnover = quote[0] + 1
		}
	}
	return nil
}

// unswapVolume takes the volume from the column of the turnover if the prices show that the row has
// the two the wrong way round, as parts of CryptoDataDownload's files do.
func (t *tableSource) unswapVolume(g *group, r *record) {
	if !t.number.parse(cellAt(t.cells, g.turnover-1), t.mark) {
		return
	}
	other, _, err := t.number.fixed()
	if err != nil || other.Sign() <= 0 {
		return
	}
	fits := func(volume, turnover market.Notional) bool {
		price := turnover.Float() / volume.Float()
		return !math.IsNaN(price) && price >= 0.9*r.Low.Float() && price <= 1.1*r.High.Float()
	}
	if !fits(r.volume, other) && fits(other, r.volume) {
		r.volume = other
		t.note(noteSwappedVolumes)
	}
}
