package alpacatest

import (
	"encoding/json"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/coder/websocket"

	"github.com/failshut/failshut/market"
)

// publishEvery is the interval at which the exchange's quotes are repeated.
const publishEvery = 50 * time.Millisecond

type status struct {
	symbol market.Symbol
	code   string
}

// SendStatus sends a trading status to the market data client, if one is connected. The code is
// Alpaca's, such as "H" for a halt or "T" for a resumption. It does not affect matching.
func (m *Mock) SendStatus(symbol market.Symbol, code string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.dataClient {
		m.statuses = append(m.statuses, status{symbol, code})
	}
}

// claimData takes or releases the account's one market data connection.
func (m *Mock) claimData(take bool) (ok bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if take && m.dataClient {
		return false
	}
	m.dataClient, m.statuses = take, nil
	return true
}

// marketData serves the stock stream in JSON. Its quotes are those of the other participants, and
// its trades are the account's fills.
func (m *Mock) marketData(w http.ResponseWriter, r *http.Request) {
	c, err := websocket.Accept(w, r, nil)
	if err != nil {
		return
	}
	s, ctx := socket{c, websocket.MessageText}, r.Context()
	defer s.hangUp()
	refuse := func(code int, text string) { s.send(ctx, []object{{"T": "error", "code": code, "msg": text}}) }

	s.send(ctx, []object{{"T": "success", "msg": "connected"}})
	switch q := s.receive(ctx); {
	case q.Action != "auth":
		refuse(401, "not authenticated")
		return
	case !q.authenticates():
		refuse(402, "auth failed")
		return
	case !m.claimData(true):
		refuse(406, "connection limit exceeded")
		return
	}
	defer m.claimData(false)
	s.send(ctx, []object{{"T": "success", "msg": "authenticated"}})
	q := s.receive(ctx)
	if q.Action != "subscribe" || len(q.Quotes)+len(q.Trades)+len(q.Statuses) == 0 {
		refuse(400, "invalid syntax")
		return
	}
	traded := len(m.x.State().Fills)
	s.send(ctx, []object{{"T": "subscription", "quotes": q.Quotes, "trades": q.Trades, "statuses": q.Statuses}})

	ticker := time.NewTicker(publishEvery)
	defer ticker.Stop()
	for open := c.CloseRead(ctx); open.Err() == nil; {
		if messages := m.dataSince(q, &traded); len(messages) > 0 {
			s.send(open, messages)
		}
		select {
		case <-open.Done():
		case <-ticker.C:
		}
	}
}

// dataSince returns the messages for a subscription. traded counts the fills already published.
func (m *Mock) dataSince(q request, traded *int) (messages []object) {
	now, fills := m.x.Now(), m.x.State().Fills
	add := func(subscribed []string, kind string, symbol market.Symbol, v object) {
		if slices.Contains(subscribed, string(symbol)) {
			v["T"], v["S"], v["t"], v["z"] = kind, symbol, now, "C"
			messages = append(messages, v)
		}
	}
	m.mu.Lock()
	statuses := m.statuses
	m.statuses = nil
	m.mu.Unlock()
	for _, s := range statuses {
		add(q.Statuses, "s", s.symbol, object{"sc": s.code, "sm": "", "rc": "", "rm": ""})
	}
	for _, f := range fills[min(*traded, len(fills)):] {
		add(q.Trades, "t", f.Order.Symbol, object{
			"i": f.TradeID, "x": "V", "p": json.Number(f.Price.String()), "s": json.Number(f.Qty.String()), "c": []string{"@"},
		})
	}
	*traded = len(fills)
	for _, l := range m.x.Listings() {
		symbol := l.Contract.Instrument.Symbol()
		add(q.Quotes, "q", symbol, m.quote(symbol))
	}
	return messages
}

// quote shows 100 shares on each side that has a price.
func (m *Mock) quote(symbol market.Symbol) object {
	bid, ask := m.x.Quotes(symbol)
	return object{
		"bx": "V", "bp": json.Number(bid.String()), "bs": 100 * min(1, int64(bid)),
		"ax": "V", "ap": json.Number(ask.String()), "as": 100 * min(1, int64(ask)),
		"c": []string{"R"}, "t": m.x.Now(), "z": "C",
	}
}

func (m *Mock) latestQuotes(r *http.Request) (int, any, error) {
	q := query{Values: r.URL.Query()}
	q.oneOf("feed", "sip", "iex")
	quotes := object{}
	for symbol := range strings.SplitSeq(q.Get("symbols"), ",") {
		if _, ok := m.x.Listing(market.Symbol(symbol)); ok {
			quotes[symbol] = m.quote(market.Symbol(symbol))
		}
	}
	return http.StatusOK, object{"quotes": quotes}, q.err
}
