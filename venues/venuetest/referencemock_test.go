package venuetest_test

import (
	"encoding/json"
	"errors"
	"net/http"
	"slices"
	"time"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/venues/venuetest"
)

// This file is the mock of an invented spot venue, and reference_test.go is its driver. Every request
// is a POST with JSON in both directions, and /events streams one JSON object per line.

const (
	pageSize     = 5
	orderExpires = 2 * time.Second // after its timestamp
)

type request struct {
	Symbol   market.Symbol
	ClientID string
	OrderID  int64
	Side     market.Side `json:",omitzero"`
	TIF      market.TIF  `json:",omitzero"`
	Qty      market.Qty
	Price    market.Price
	Time     time.Time // an order's timestamp, or the start of a list of fills
	Skip     int       // fills on earlier pages
}

type order struct {
	Symbol   market.Symbol
	ClientID string
	OrderID  int64
	Side     market.Side
	Status   string
	Qty, Cum market.Qty
	Price    market.Price
	Fill     *fill
}

type fill struct {
	TradeID  int64 // unique only within a symbol
	Qty      market.Qty
	Price    market.Price
	Fee      market.Notional
	FeeAsset string
	Time     time.Time
}

func orderOf(o venuetest.Order) order {
	return order{o.Symbol, o.OrigClientID, o.Serial, o.Side, o.Status.String(), o.Qty, o.Cum, o.Price, nil}
}

func fillOf(f venuetest.Fill) order {
	o := orderOf(f.Order)
	o.Fill = &fill{f.TradeID, f.Qty, f.Price, f.Fee, f.FeeAsset, f.Time}
	return o
}

func mapped[A, B any](in []A, f func(A) B) (out []B) {
	for _, a := range in {
		out = append(out, f(a))
	}
	return out
}

func newMock(x *venuetest.Exchange) http.Handler {
	mux := http.NewServeMux()
	route := func(path string, serve func(request) (any, error)) {
		mux.HandleFunc("POST "+path, func(w http.ResponseWriter, r *http.Request) {
			var q request
			var result any
			err := json.NewDecoder(r.Body).Decode(&q)
			if err == nil {
				result, err = serve(q)
			}
			if err != nil {
				fail(w, r, x, err)
				return
			}
			_ = json.NewEncoder(w).Encode(result)
		})
	}
	route("/time", func(request) (any, error) { return x.Now(), x.Admit() })
	route("/listings", func(request) (any, error) { return x.Listings(), x.Admit() })
	route("/balances", func(request) (any, error) { return x.Balances() })
	route("/place", func(q request) (any, error) {
		o, err := x.Place(venuetest.OrderRequest{
			ClientID: q.ClientID, Symbol: q.Symbol, Side: q.Side, Type: market.Limit, TIF: q.TIF, Qty: q.Qty, Price: q.Price,
			Deadline: q.Time.Add(orderExpires),
		})
		return orderOf(o), err
	})
	route("/cancel", func(q request) (any, error) {
		o, err := x.Cancel(venuetest.Ref{Serial: q.OrderID, ClientID: q.ClientID}, "renamed")
		return orderOf(o), err
	})
	route("/order", func(q request) (any, error) {
		o, err := x.Order(venuetest.Ref{Serial: q.OrderID, ClientID: q.ClientID})
		return orderOf(o), err
	})
	route("/open", func(request) (any, error) {
		all, err := x.OpenOrders("")
		return mapped(all, orderOf), err
	})
	route("/fills", func(q request) (any, error) {
		all, err := x.Fills("")
		all = slices.DeleteFunc(all, func(f venuetest.Fill) bool { return f.Time.Before(q.Time) })
		return mapped(all[min(q.Skip, len(all)):min(q.Skip+pageSize, len(all))], fillOf), err
	})
	mux.HandleFunc("POST /events", func(w http.ResponseWriter, r *http.Request) { streamEvents(w, r, x) })
	return mux
}

func streamEvents(w http.ResponseWriter, r *http.Request, x *venuetest.Exchange) {
	if err := x.Admit(); err != nil {
		fail(w, r, x, err)
		return
	}
	events, out := x.Subscribe(r.Context()), http.NewResponseController(w)
	_ = out.Flush()
	for e := range events {
		o := orderOf(e.Order)
		switch e.Kind {
		case venuetest.Deposited:
			continue
		case venuetest.Traded:
			o = fillOf(e.Fill)
		default:
		}
		if e.Unrecognized {
			o.Status = "SOMETHING_NEW"
		}
		_ = json.NewEncoder(w).Encode(o)
		_ = out.Flush()
	}
}

func fail(w http.ResponseWriter, r *http.Request, x *venuetest.Exchange, err error) {
	status := http.StatusBadRequest
	switch ban, banned := errors.AsType[*venuetest.BanError](err); {
	case banned:
		w.Header().Set("Wait", ban.Until.Sub(x.Now()).String())
		status = http.StatusTooManyRequests
	case errors.Is(err, venuetest.ErrNoAnswer):
		<-r.Context().Done()
		panic(http.ErrAbortHandler)
	case errors.Is(err, venuetest.ErrInternal):
		status = http.StatusGatewayTimeout
	case errors.Is(err, venuetest.ErrGarbled):
		status = http.StatusTeapot
	case errors.Is(err, venuetest.ErrUnknownOrder):
		status = http.StatusNotFound
	case errors.Is(err, venuetest.ErrDuplicate):
		status = http.StatusConflict
	case errors.Is(err, venuetest.ErrDeadline):
		status = http.StatusRequestTimeout
	}
	w.WriteHeader(status)
}
