package fix

import (
	"strconv"

	"github.com/quickfixgo/quickfix"

	"github.com/failshut/failshut/internal/wire/fix44"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/venues/sim"
)

// Tags that only the exchange writes.
const (
	tagCurrency        = 15
	tagPosAmtType      = 707
	tagPosAmt          = 708
	tagSettlPriceType  = 731
	tagPriorSettlPrice = 734
	tagNoPosAmt        = 753
)

// positionMessages encodes one position. The first of an answer follows an acknowledgement (AO).
// A flat account gets the acknowledgement alone, unless the client ignores it.
func (c *client) positionMessages(p *sim.PositionReport, at market.Timestamp) (out []*quickfix.Message) {
	if p.Index == 0 {
		ack := positionMessage(fix44.MsgRequestForPositionsAck, p, 0)
		ack.Body.SetString(fix44.PosReqStatus, "0") // completed
		if p.CashCurrency != "" {
			ack.Body.SetString(fix44.AccountCash, p.CashCurrency+" "+p.Cash.String())
		}
		out = append(out, ack)
	}
	if p.Total > 0 || c.ignoresPositionAck.Load() {
		out = append(out, encodePosition(p, at, c.cfg.Quirks))
	}
	return out
}

// positionMessage returns the nth message of an answer, with the fields common to AO and AP.
func positionMessage(msgType string, p *sim.PositionReport, n int) *quickfix.Message {
	m := message(msgType)
	m.Body.SetString(fix44.PosMaintRptID, orNone(p.ReqID)+"-"+strconv.Itoa(n))
	m.Body.SetString(fix44.PosReqID, orNone(p.ReqID))
	m.Body.SetInt(fix44.TotalNumPosReports, p.Total)
	m.Body.SetString(fix44.PosReqResult, "0") // valid request
	if p.Total == 0 {
		m.Body.SetString(fix44.PosReqResult, fix44.NoPositionsFound)
	}
	m.Body.SetString(fix44.Account, orNone(p.Account))
	m.Body.SetString(fix44.AccountType, "1") // customer
	setGroup(m, fix44.NoPartyIDs, []quickfix.Tag{fix44.PartyID, fix44.PartyIDSource, fix44.PartyRole},
		[]string{orNone(p.Account), "D", "24"}) // proprietary code, customer account
	return m
}

// encodePosition returns a position report (AP). The exchange does not settle, so both settlement
// prices are the last price and the mark-to-market amount is 0.
func encodePosition(p *sim.PositionReport, at market.Timestamp, q Quirks) *quickfix.Message {
	m := positionMessage(fix44.MsgPositionReport, p, p.Index+1)
	setOptional(m, fix44.Symbol, p.Symbol)
	setOptional(m, tagCurrency, p.Currency)
	m.Body.SetString(fix44.ClearingBusinessDate, at.Time().UTC().Format(fix44.DateLayout))
	m.Body.SetString(fix44.SettlPrice, p.Price.String())
	m.Body.SetString(tagSettlPriceType, "2") // theoretical
	m.Body.SetString(tagPriorSettlPrice, p.Price.String())
	long, short := max(0, p.Qty).String(), max(0, -p.Qty).String()
	rows := [][]string{{fix44.TotalQty, long, short}}
	if q.PositionRows {
		rows = [][]string{{"SOD", "0", "0"}, {"FIN", long, short}}
	}
	setGroup(m, fix44.NoPositions, []quickfix.Tag{fix44.PosType, fix44.LongQty, fix44.ShortQty}, rows...)
	setGroup(m, tagNoPosAmt, []quickfix.Tag{tagPosAmtType, tagPosAmt}, []string{"FMTM", "0"})
	return m
}

// setGroup writes a repeating group. Each row has one value for each tag.
func setGroup(m *quickfix.Message, count quickfix.Tag, tags []quickfix.Tag, rows ...[]string) {
	var template quickfix.GroupTemplate
	for _, tag := range tags {
		template = append(template, quickfix.GroupElement(tag))
	}
	group := quickfix.NewRepeatingGroup(count, template)
	for _, values := range rows {
		row := group.Add()
		for i, tag := range tags {
			row.SetString(tag, values[i])
		}
	}
	m.Body.SetGroup(group)
}
