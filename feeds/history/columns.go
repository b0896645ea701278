package history

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// role is what a column holds.
type role int

const (
	colTime role = iota // after resolving: the date, or the date and time
	colDate             // after resolving: unused
	colEnd
	colReceived
	colSymbol
	colOpen
	colHigh
	colLow
	colClose
	colPrice
	colBid
	colAsk
	colVolume
	colBidSize
	colAskSize
	colSide
	colBuyerMaker
	colID
	colMultiplier
	colDividend
	colSplit
	colAdjusted // the adjusted close, beside the close
	colClock    // a time of day next to a date; has no name of its own
	numRoles
)

// roleNames holds the name of each role in --columns, followed by the column names that stand for
// it. An earlier name wins over a later one.
var roleNames = [numRoles][]string{
	colTime: strings.Fields(`time timestamp datetime opentime tsevent transacttime tradetime starttime timeperiodstart
		windowstart gmttime localtime utctime timeutc datetimeutc timestamputc timestampms timems unix unixtime unixtimestamp
		epoch ts t dt start begin ratedatetime zeit uhrzeit heure hora`),
	colDate:     strings.Fields("date tradedate tradingdate tradingday observationdate dateutc day dtyyyymmdd datum fecha data"),
	colEnd:      strings.Fields("end closetime endtime timeperiodend"),
	colReceived: strings.Fields("received localtimestamp tsrecv"),
	colSymbol:   strings.Fields("symbol ticker sym pair currencypair instrument tscode instrumentid"),
	colOpen:     strings.Fields("open openprice priceopen opening openingprice pxopen o eröffnung erster ouverture apertura"),
	colHigh:     strings.Fields("high highprice pricehigh highest pxhigh h max hoch"),
	colLow:      strings.Fields("low lowprice pricelow lowest pxlow l min tief"),
	colClose: strings.Fields(`close closeprice priceclose closelast closing closingprice pxlast c schluss schlusskurs
		clôture cierre adjclose adjustedclose closeadj closeadjusted`),
	colPrice: strings.Fields("price tradeprice last lastprice lasttradeprice lasttradedprice ltp px p"),
	colBid:   strings.Fields("bid bidprice bestbid bestbidprice bidpx bidpx00 ratebid bp"),
	colAsk:   strings.Fields("ask askprice bestask bestaskprice askpx askpx00 rateask offer ap"),
	colVolume: strings.Fields(`volume tickvol tickvolume vol qty quantity size amount basevolume volumetraded totalvolume
		volumefrom sharestraded totaltradedquantity tottrdqty ttltrdqnty noofshares pxvolume v q volumen`),
	colBidSize:    strings.Fields("bid_size bidamount bidqty bidvolume bidvol bidsz bidsz00 bestbidqty"),
	colAskSize:    strings.Fields("ask_size askamount askqty askvolume askvol asksz asksz00 bestaskqty"),
	colSide:       strings.Fields("side takerside aggressor aggressorside"),
	colBuyerMaker: strings.Fields("buyer_maker isbuyermaker"),
	colID:         strings.Fields("id tradeid aggtradeid trdmatchid"),
	colMultiplier: strings.Fields("multiplier pointvalue bigpointvalue"),
	colDividend:   strings.Fields("dividend dividends dividendamount exdividend divcash cashdividend"),
	colSplit:      strings.Fields("split splits stocksplits stocksplit splitratio splitcoefficient splitfactor"),
	colAdjusted:   {"adjusted"},
}

// ranked is the role of a column name, and its position among the names of that role.
type ranked struct {
	role role
	rank int
}

var rolesByName = func() map[string]ranked {
	out := map[string]ranked{}
	for r, names := range roleNames {
		for rank, name := range names {
			out[normalize(name)] = ranked{role(r), rank}
		}
	}
	return out
}()

// columnSpec is the parsed form of Options.Columns. At most one field is set.
type columnSpec struct {
	header []string        // replaces the file's header
	pairs  map[role]string // column name, column number from 1, or "-" for none
}

func parseColumns(text string) (spec columnSpec, err error) {
	if text == "" {
		return spec, nil
	}
	paired := strings.Contains(text, "=")
	roles := map[ranked]bool{}
	for item := range strings.SplitSeq(text, ",") {
		name, column, isPair := strings.Cut(item, "=")
		r, known := rolesByName[normalize(name)]
		switch column = strings.TrimSpace(column); {
		case paired && (!isPair || column == ""):
			return spec, fmt.Errorf("--columns has %q, want either only roles (such as time,close) or only role=column pairs (such as close=Last)", item)
		case !paired && slices.Contains([]string{"", "skip", "ignore"}, normalize(name)):
			spec.header = append(spec.header, "-")
			continue
		case !known:
			return spec, fmt.Errorf("--columns has %q, want - to skip a column, or one of %s", name, roleList())
		case roles[r]:
			return spec, fmt.Errorf("--columns has %q twice", name)
		case !paired:
			spec.header = append(spec.header, strings.TrimSpace(name))
		case spec.pairs == nil:
			spec.pairs = map[role]string{r.role: column}
		default:
			spec.pairs[r.role] = column
		}
		roles[r] = true
	}
	return spec, nil
}

func roleList() string {
	var names []string
	for _, list := range roleNames[:colClock] {
		names = append(names, list[0])
	}
	return strings.Join(names, ", ")
}

// columns holds the index of the column for each role, or -1.
type columns [numRoles]int

func (c *columns) has(r role) bool { return c[r] >= 0 }

// hasPrices reports whether any of the names is that of a price column.
func hasPrices(header []string) bool {
	return slices.ContainsFunc(translatedNames(header), isPriceName)
}

// matchColumns assigns the columns of header to roles, by the user's pairs and then by names, the
// normalized form of header. It modifies names.
func matchColumns(header, names []string, pairs map[role]string) (c columns, err error) {
	for r := range c {
		c[r] = -1
	}
	for r := range numRoles {
		if column, ok := pairs[r]; ok && column != "-" {
			if c[r], err = findColumn(header, column); err != nil {
				return c, err
			}
			names[c[r]] = ""
		}
	}
	for r := range colClock {
		if _, ok := pairs[r]; !ok {
			if c[r], err = bestColumn(r, names, header); err != nil {
				return c, err
			}
		}
	}
	return c, nil
}

func findColumn(header []string, column string) (int, error) {
	if i := slices.IndexFunc(header, func(name string) bool { return strings.EqualFold(name, column) }); i >= 0 {
		return i, nil
	}
	if n, err := strconv.Atoi(column); err == nil && n >= 1 && n <= len(header) {
		return n - 1, nil
	}
	return 0, ambiguousf("--columns names the column %s, which is not among %s", quote(column), listColumns(header))
}

func listColumns(header []string) string {
	const longest = 200
	text := strings.Join(header, ",")
	if len(text) > longest {
		text = text[:longest] + "..."
	}
	return strconv.Quote(text)
}

// bestColumn returns the column whose name fits r best, or -1.
func bestColumn(r role, names, header []string) (int, error) {
	best, tie, bestRank := -1, -1, len(roleNames[r])+1
	for i, name := range names {
		match, ok := rolesByName[name]
		if ok && name == "volume" && assetOf(header[i]) != "" { // see resolveVolume
			continue
		}
		switch {
		case !ok || match.role != r || match.rank > bestRank:
		case match.rank == bestRank:
			tie = i
		default:
			best, tie, bestRank = i, -1, match.rank
		}
	}
	if tie >= 0 {
		return 0, errTie(r, header, best, tie)
	}
	return best, nil
}

func errTie(r role, header []string, a, b int) error {
	return ambiguousf("columns %d (%s) and %d (%s) can both be the %s; choose one with --columns %[5]s=%[1]d or %[5]s=%[3]d",
		a+1, quote(header[a]), b+1, quote(header[b]), roleNames[r][0])
}

// cellAt returns a cell of row, or nil if the row has no such column.
func cellAt(row [][]byte, i int) []byte {
	if i < 0 || i >= len(row) {
		return nil
	}
	return row[i]
}

var (
	indexName  = regexp.MustCompile(`^(|index|unnamed0|indexlevel0)$`)
	tickerText = regexp.MustCompile(`^[A-Z][A-Z0-9.-]{0,9}$`)
)

// resolveTime leaves the date or full time in colTime and any separate time of day in colClock.
// first is the first row of data.
func (c *columns) resolveTime(header []string, first [][]byte, pairs map[role]string) error {
	_, timeChosen := pairs[colTime]
	_, dateChosen := pairs[colDate]
	clock := cellAt(first, c[colTime])
	_, digits, rest := leadingInt(clock, 10)
	isClock := digits > 0 && (digits <= 2 && len(rest) > 0 && rest[0] == ':' || digits <= 6 && len(rest) == 0)
	switch {
	case c.has(colDate) && c.has(colTime) && isClock:
		c[colTime], c[colClock] = c[colDate], c[colTime]
	case c.has(colDate) && (!c.has(colTime) || dateChosen && !timeChosen || len(clock) == 0):
		c[colTime] = c[colDate]
	case !c.has(colTime) && c.has(colReceived):
		c[colTime] = c[colReceived]
	case !c.has(colTime): // pandas writes its index without a name
		for i, name := range header {
			style, _ := styleOf(cellAt(first, i))
			if name != "-" && indexName.MatchString(normalize(name)) && style != serial && isTime(cellAt(first, i)) {
				c[colTime] = i
				break
			}
		}
	}
	if !c.has(colTime) && !c.has(colEnd) {
		return ambiguousf("no time column among %s; name it with --columns time=NAME", listColumns(header))
	}
	return nil
}

// resolveKind decides what the rows are, and drops the roles that do not apply to them.
func (c *columns) resolveKind(header []string, first [][]byte, pairs map[role]string) (Kind, error) {
	drop := func(roles ...role) {
		for _, r := range roles {
			c[r] = -1
		}
	}
	chosen := func(r role) bool { return pairs[r] != "" && c.has(r) }
	if chosen(colBid) || chosen(colAsk) {
		drop(colOpen, colHigh, colLow, colClose)
	} else if chosen(colPrice) && !chosen(colClose) {
		drop(colOpen, colHigh, colLow, colClose, colBid, colAsk)
	}
	style, _ := styleOf(cellAt(first, c[colTime]))
	s, err := (&timeFormat{style: style, order: "mdy"}).parse(cellAt(first, c[colTime]))
	if err != nil {
		s, err = (&timeFormat{style: style, order: "dmy"}).parse(cellAt(first, c[colTime]))
	}
	daily := err == nil && !s.clock && !c.has(colClock) && !c.has(colSide) && !c.has(colID)
	ranged := c.has(colOpen) || c.has(colHigh) && c.has(colLow)
	quoted := c.has(colBid) && c.has(colAsk)
	if c.has(colPrice) && c.has(colClose) && !ranged && !chosen(colClose) && normalize(header[c[colClose]]) == "c" {
		drop(colClose) // the conditions of a trade
	}
	if c.has(colPrice) && (!c.has(colClose) && (ranged || daily && !quoted) || isAdjusted(header, c[colClose]) && !chosen(colClose)) {
		c[colClose] = c[colPrice]
	}
	switch {
	case c.has(colClose):
		drop(colPrice, colBid, colAsk, colBidSize, colAskSize, colSide, colBuyerMaker, colID, colReceived)
		return Bars, nil
	case !c.has(colTime) || ranged:
	case quoted:
		drop(colHigh, colLow, colPrice, colVolume, colSide, colBuyerMaker, colID, colEnd)
		return Quotes, nil
	case c.has(colPrice):
		drop(colHigh, colLow, colBid, colAsk, colBidSize, colAskSize, colEnd)
		return Trades, nil
	}
	return "", ambiguousf("no close, price, or bid and ask among the columns %s; name them with --columns, such as close=NAME",
		listColumns(header))
}

func isAdjusted(header []string, i int) bool {
	return i >= 0 && strings.Contains(normalize(header[i]), "adj")
}

// layout says how to read the rows of a table.
type layout struct {
	format string
	kind   Kind
	header []string
	groups []group // one, unless each symbol has its own columns
	width  int     // the least number of cells in a row

	translated bool // the header needed the names of other languages

	vendor
}

// group is the columns of one symbol.
type group struct {
	columns
	symbol   string // empty if it comes from a column or the file name
	turnover int    // the number, from 1, of the volume in the quote currency; 0 for none
}

// newLayout matches header to roles. first is the first row of data, or nil. Names are translated
// only if the header is unusable otherwise, or if that finds a high and a low which the user has not
// left out. A new word therefore never changes a file whose prices were all read.
func newLayout(format string, header []string, first [][]byte, pairs map[role]string) (*layout, error) {
	if _, timed := pairs[colTime]; format == "" && !timed && hasAll(header, "snappedat price") {
		return coinGeckoLayout(header, first, pairs)
	}
	plain, errPlain := layoutOf(format, header, columnNames(header), first, pairs)
	if errPlain == nil && (len(pairs) > 0 || plain.hasRange()) {
		return plain, nil
	}
	l, err := layoutOf(format, header, translatedNames(header), first, pairs)
	if errPlain == nil && (err != nil || !l.hasRange()) {
		return plain, nil
	}
	if err == nil {
		l.translated = true
	}
	return l, err
}

// hasRange reports whether the rows have a high and a low.
func (l *layout) hasRange() bool { return l.groups[0].has(colHigh) && l.groups[0].has(colLow) }

// layoutOf is newLayout for one normalized form of header.
func layoutOf(format string, header, names []string, first [][]byte, pairs map[role]string) (*layout, error) {
	c, err := matchColumns(header, names, pairs)
	if err == nil {
		err = c.resolveTime(header, first, pairs)
	}
	if err != nil {
		return nil, err
	}
	if _, chosen := pairs[colSymbol]; !chosen && !c.has(colSymbol) {
		if i := slices.Index(header, "Name"); tickerText.Match(cellAt(first, i)) {
			c[colSymbol] = i
		}
	}
	kind, err := c.resolveKind(header, first, pairs)
	if err != nil {
		return nil, err
	}
	if kind == Trades && isBookUpdates(header) {
		return nil, errBookUpdates
	}
	c.resolveActions(kind, header, pairs)
	g := group{columns: c}
	if _, chosen := pairs[colVolume]; !chosen && kind != Quotes {
		if err := g.resolveVolume(header, first); err != nil {
			return nil, err
		}
	}
	width := max(min(len(header), len(first)), slices.Max(g.columns[:])+1)
	l := &layout{format: cmp.Or(format, vendorOf(header)), kind: kind, header: header, groups: []group{g}, width: width}
	l.minguo = hasMinguoYears(header)
	publisher, _ := strconv.Atoi(string(cellAt(first, slices.Index(header, "publisher_id")))) // 0 is no publisher
	l.derivatives = vendorOf(header) == formatDatabento && listsDerivatives(publisher)
	if _, chosen := pairs[colClose]; !chosen && isAdjusted(header, c[colClose]) && c.has(colOpen) {
		l.assumed = append(l.assumed, noteOnlyAdjusted)
	}
	return l, nil
}

// columnMap returns the name of the column that each role is read from.
func (l *layout) columnMap() map[string]string {
	out := map[string]string{}
	c := &l.groups[0].columns
	for r := range numRoles {
		if c.has(r) && r != colDate {
			out[c.nameOf(r)] = cmp.Or(l.header[c[r]], strconv.Itoa(c[r]+1))
		}
	}
	return out
}

// nameOf returns the name of a role as in --columns.
func (c *columns) nameOf(r role) string {
	switch {
	case r == colClock:
		r = colTime
	case r == colTime && c.has(colClock):
		r = colDate
	}
	return roleNames[r][0]
}
