package admin

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"iter"
	"net/http"
	"slices"
	"time"

	"github.com/failshut/failshut/internal/journal"
	"github.com/failshut/failshut/internal/node"
	"github.com/failshut/failshut/internal/ops/control"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
)

// OrdersResponse is one page of a node's order blotter.
type OrdersResponse struct {
	Schema   string        `json:"schema"`
	Node     string        `json:"node"`
	At       string        `json:"at"`
	Unknown  int           `json:"unknown"` // UNKNOWN orders in the selected accounts, ignoring other filters
	Next     *string       `json:"next"`    // value of "after" for the next page; null on the last
	Accounts []accountView `json:"accounts"`
	Orders   []orderRow    `json:"orders"`
}

// accountView reports whether the data shown for an account is complete.
type accountView struct {
	Account market.Account `json:"account"`
	At      *string        `json:"at"` // time of publication; null if never published
	Whole   bool           `json:"whole"`
	Why     *string        `json:"why"` // set if the data is incomplete

	Unverified bool `json:"unverified,omitempty"` // for positions: the venue may hold something else

	// For positions, in the currency of the account's instruments. Each is omitted if it is unknown.
	Equity        *market.Notional `json:"equity,omitempty"`
	Cash          *market.Notional `json:"cash,omitempty"`
	EquityUnknown string           `json:"equity_unknown,omitempty"` // the cause

	Differences []differenceView `json:"differences"` // reconciliation breaks between venue and journal
}

// differenceView is a reconciliation break, with the number by which an operator accepts it.
type differenceView struct {
	Number uint64 `json:"number"`
	Text   string `json:"text"`
}

type orderRow struct {
	ID        string           `json:"id"`
	IDs       []market.ClOrdID `json:"ids"`
	OrderID   *string          `json:"order_id"` // assigned by the venue
	Account   market.Account   `json:"account"`
	Strategy  *string          `json:"strategy"` // null for an order known only from the venue
	Cause     *string          `json:"cause"`
	Symbol    market.Symbol    `json:"symbol"`
	Side      string           `json:"side"`
	Type      string           `json:"type"`
	TIF       string           `json:"tif"`
	Qty       market.Qty       `json:"qty"`
	Price     *market.Price    `json:"price"`
	StopPrice *market.Price    `json:"stop_price,omitempty"`
	Cum       market.Qty       `json:"cum"`
	Leaves    market.Qty       `json:"leaves"`
	Avg       *market.Price    `json:"avg"`
	Held      market.Qty       `json:"held"`
	Status    string           `json:"status"`
	Reason    *string          `json:"reason"`
	Doubts    []string         `json:"doubts"`
	Requests  []orderRequest   `json:"requests"`
	Closing   bool             `json:"closing"`
	Closed    bool             `json:"closed"`
	Group     *string          `json:"group"`
	Epoch     *uint32          `json:"epoch"`
	OpenedAt  *string          `json:"opened_at"`
	AgeMS     *int64           `json:"age_ms"`
	Synthetic bool             `json:"synthetic"` // books a takeover or an adjustment; the venue never had it

	History    []orderHistory   `json:"history,omitzero"` // History and Executions are set only in a lookup by ID
	Executions []orderExecution `json:"executions,omitzero"`
}

type orderRequest struct {
	Kind  string         `json:"kind"`
	ID    market.ClOrdID `json:"id"`
	State string         `json:"state"`
}

type orderHistory struct {
	LSN  string `json:"lsn"`
	At   string `json:"at"`
	Kind string `json:"kind"`
	Text string `json:"text"`
}

type orderExecution struct {
	Exec      string       `json:"exec"`
	Qty       market.Qty   `json:"qty"`
	Price     market.Price `json:"price"`
	Day       int32        `json:"day"`
	Synthetic bool         `json:"synthetic"`
	Paper     bool         `json:"paper"`
}

func notFound(format string, args ...any) *control.Problem {
	return &control.Problem{Status: http.StatusNotFound, Code: "usage", Message: fmt.Sprintf(format, args...), Exit: 2}
}

func badValue(format string, args ...any) *control.Problem {
	return &control.Problem{Status: http.StatusBadRequest, Code: "usage", Message: fmt.Sprintf(format, args...), Exit: 2}
}

// resolveFilter returns the accounts that a query selects. It fails for names that this node does
// not trade.
func (svc *Service) resolveFilter(of, strategy, symbol string) ([]*node.Account, error) {
	if strategy != "" && !runs(svc.n.Plan().Risk.Controls.Entitlements, risk.All, strategy) {
		return nil, notFound("strategy %q is not listed in this node's risk.controls.entitlements", strategy)
	}
	if symbol != "" && !svc.n.InstrumentOf(symbol).Valid() {
		return nil, notFound("symbol %q is not configured on this node", symbol)
	}
	if of == "" {
		return svc.n.OwnedAccounts(), nil
	}
	a := svc.n.AccountOf(market.Account(of))
	if a == nil || !svc.n.Risk.Here(a.ID()) {
		return nil, notFound("%s", svc.whyNotHere(market.Account(of)))
	}
	return []*node.Account{a}, nil
}

// viewOf describes how complete an account's blotter is.
func viewOf(a *node.Account, b *orders.Blotter) accountView {
	v := accountView{Account: a.ID(), Whole: b.Generation > 0 && b.Partial == nil}
	why := "the order manager has not read the journal yet"
	if b.Generation > 0 {
		v.At = stampText(b.At.Wall)
	}
	if b.Partial != nil {
		why = b.Partial.Error()
	}
	if !v.Whole {
		v.Why = &why
	}
	v.Differences = []differenceView{}
	for _, d := range a.Status().Differing {
		v.Differences = append(v.Differences, differenceView(d))
	}
	return v
}

// stampText formats a wall time, or returns nil if it is zero.
func stampText(wall int64) *string {
	if wall == 0 {
		return nil
	}
	text := market.Timestamp(wall).String()
	return &text
}

// Orders lists the orders that match q, grouped by account, newest first. It also reports whether
// the data is complete.
func (svc *Service) Orders(q control.OrdersQuery) (any, bool, error) {
	accounts, err := svc.resolveFilter(q.Account, q.Strategy, q.Symbol)
	if err != nil {
		return nil, false, err
	}
	pick, err := pickerOf(q)
	if err != nil {
		return nil, false, err
	}
	now := svc.n.Now().Wall
	a := OrdersResponse{
		Schema: "failshut.orders/1", Node: svc.n.Plan().Node, At: market.Timestamp(now).String(), Accounts: []accountView{}, Orders: []orderRow{},
	}
	whole := true
	for _, acc := range accounts {
		b := acc.Blotter()
		v := viewOf(acc, b)
		a.Accounts, a.Unknown, whole = append(a.Accounts, v), a.Unknown+b.Unknown, whole && v.Whole
		for r := range b.Orders() {
			if !pick.takes(r) {
				continue
			}
			if len(a.Orders) == pick.limit {
				a.Next = &a.Orders[len(a.Orders)-1].ID
				break
			}
			a.Orders = append(a.Orders, rowOf(acc.ID(), r, now))
		}
	}
	if pick.after != "" {
		return nil, false, notFound("the page cursor (after) is %q, want an order ID from the previous page", pick.after)
	}
	return a, whole, nil
}

// picker filters and paginates orders.
type picker struct {
	q      control.OrdersQuery
	status orders.Status
	since  market.Timestamp
	after  string // cleared once that order has been passed
	limit  int
}

func pickerOf(q control.OrdersQuery) (*picker, error) {
	p := &picker{q: q, after: q.After, limit: q.Limit}
	if p.limit == 0 {
		p.limit = control.OrdersLimit
	}
	if q.Status != "" {
		var ok bool
		if p.status, ok = orders.ParseStatus(q.Status); !ok {
			return nil, badValue("status is %q, want an order status such as NEW, PF, F or UNKNOWN", q.Status)
		}
	}
	if q.Since != "" {
		var err error
		if p.since, err = market.ParseTimestamp(q.Since); err != nil {
			return nil, badValue("since is %q, want a time such as 2026-01-05T14:30:00Z: %v", q.Since, err)
		}
	}
	return p, nil
}

// takes reports whether r matches. It must be called in list order. An order with no known creation
// time passes any time filter.
func (p *picker) takes(r *orders.OrderRow) bool {
	if p.after != "" {
		if r.Named(p.after) {
			p.after = ""
		}
		return false
	}
	switch {
	case p.q.Symbol != "" && !node.Names(p.q.Symbol, r.Instrument), p.q.Strategy != "" && r.Strategy != p.q.Strategy:
		return false
	case p.status != 0 && r.Status != p.status, p.q.Unknown && r.Status != orders.StatusUnknown, p.q.Open && r.Closed:
		return false
	}
	return p.since == 0 || r.OpenedAt == 0 || r.OpenedAt >= int64(p.since)
}

func rowOf(account market.Account, r *orders.OrderRow, now int64) orderRow {
	row := orderRow{
		ID: nameOf(r), IDs: []market.ClOrdID{}, Account: account, Symbol: r.Instrument.Symbol(), Side: r.Side.String(), Type: r.Type.String(),
		TIF: r.TIF.String(), Qty: r.Total, Cum: r.Cum, Leaves: r.Leaves, Held: r.Held, Status: r.Status.String(),
		Doubts: append([]string{}, r.Doubts...), Requests: []orderRequest{}, Closing: r.Closing, Closed: r.Closed, OpenedAt: stampText(r.OpenedAt),
	}
	for _, q := range r.Requests {
		row.IDs = append(row.IDs, q.ID)
		row.Requests = append(row.Requests, orderRequest{kindWord(q.Kind), q.ID, q.Evidence})
	}
	if len(r.Requests) == 0 && r.ID != "" { // placed outside this node
		row.IDs = append(row.IDs, r.ID)
	}
	row.Synthetic = r.Foreign && r.OrderID == "" && len(r.Executed) > 0 &&
		!slices.ContainsFunc(r.Executed, func(e orders.Executed) bool { return !e.Synthetic })
	row.OrderID, row.Strategy, row.Reason = textOrNil(r.OrderID), textOrNil(r.Strategy), textOrNil(string(r.Reason))
	if r.Cause != (risk.Cause{}) {
		row.Cause = textOrNil(hex.EncodeToString(r.Cause[:]))
	}
	if r.Limit != 0 {
		row.Price = &r.Limit
	}
	if r.Trigger != 0 {
		row.StopPrice = &r.Trigger
	}
	if r.Cum != 0 {
		row.Avg = &r.Avg
	}
	if group, epoch, _, ok := orders.ParseID(r.ID); ok && !r.Foreign {
		row.Group, row.Epoch = &group, &epoch
	}
	if r.OpenedAt != 0 {
		age := max(0, now-r.OpenedAt) / int64(time.Millisecond)
		row.AgeMS = &age
	}
	return row
}

// nameOf returns an order's first client order ID or, if it has none, "@" and the venue's ID.
func nameOf(r *orders.OrderRow) string {
	if r.ID != "" {
		return string(r.ID)
	}
	return "@" + r.OrderID
}

func kindWord(k byte) string {
	switch k {
	case 'C':
		return "cancel"
	case 'R':
		return "replace"
	default:
		return "new"
	}
}

func textOrNil(s string) *string {
	if s == "" || s == string(orders.ReasonNone) {
		return nil
	}
	return &s
}

// historiesAtOnce limits concurrent journal reads, so that a hung disk cannot tie up the admin API.
const historiesAtOnce = 4

// Order returns one order with its history from the journal, and whether the data is complete.
func (svc *Service) Order(ctx context.Context, id, account string) (any, bool, error) {
	acc, r, err := svc.order(id, account)
	if err != nil {
		return nil, false, err
	}
	select {
	case svc.histories <- struct{}{}:
		defer func() { <-svc.histories }()
	default:
		return nil, false, &control.Problem{
			Status: http.StatusTooManyRequests, Code: "busy", Exit: 1,
			Message: fmt.Sprintf("%d order history requests are already running; try again", historiesAtOnce),
		}
	}
	now, b := svc.n.Now().Wall, acc.Blotter()
	row := rowOf(acc.ID(), r, now)
	row.Executions, row.History = []orderExecution{}, []orderHistory{}
	for _, e := range r.Executed {
		row.Executions = append(row.Executions, orderExecution{e.ID, e.Qty, e.Price, e.Day, e.Synthetic, r.Paper})
	}
	v := viewOf(acc, b)
	if err := svc.history(ctx, acc.ID(), r, &row); err != nil {
		if ctx.Err() != nil {
			return nil, false, ctx.Err()
		}
		why := err.Error()
		v.Whole, v.Why = false, &why
	}
	return OrdersResponse{
		Schema: "failshut.orders/1", Node: svc.n.Plan().Node, At: market.Timestamp(now).String(), Unknown: b.Unknown,
		Accounts: []accountView{v}, Orders: []orderRow{row},
	}, v.Whole, nil
}

// order finds an order by any of its IDs. The account name is required only if the ID is ambiguous.
func (svc *Service) order(id, name string) (*node.Account, *orders.OrderRow, error) {
	accounts, err := svc.resolveFilter(name, "", "")
	if err != nil {
		return nil, nil, err
	}
	var of *node.Account
	var row *orders.OrderRow
	for _, a := range accounts {
		r, ok := a.Blotter().Order(id)
		switch {
		case !ok:
		case row != nil:
			return nil, nil, badValue("order %q exists in accounts %s and %s; specify the account", id, of.ID(), a.ID())
		default:
			of, row = a, r
		}
	}
	if row == nil {
		return nil, nil, notFound("order %q not found; list orders with failshut orders or /api/v1/orders", id)
	}
	return of, row, nil
}

// untilCancelled yields records until ctx ends.
func untilCancelled(ctx context.Context, records iter.Seq2[journal.Record, error]) iter.Seq2[journal.Record, error] {
	return func(yield func(journal.Record, error) bool) {
		for r, err := range records {
			if ctx.Err() != nil {
				yield(journal.Record{}, ctx.Err())
				return
			}
			if !yield(r, err) {
				return
			}
		}
	}
}

// history fills row.History from the durable part of the journal.
func (svc *Service) history(ctx context.Context, account market.Account, r *orders.OrderRow, row *orderRow) error {
	log := svc.n.OpenedJournal()
	if log == nil {
		return errors.New("the order journal is not open")
	}
	records := svc.n.ReadJournal(r.First)
	for line, err := range orders.History(r, account, untilCancelled(ctx, records), log.Watermark()) {
		if err != nil {
			return fmt.Errorf("order history is incomplete: %w", err)
		}
		row.History = append(row.History, orderHistory{fmt.Sprint(uint64(line.LSN)), market.Timestamp(line.Wall).String(), line.Kind, line.Text})
	}
	return nil
}
