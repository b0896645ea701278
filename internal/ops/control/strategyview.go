package control

import (
	"net/http"
	"strconv"
	"time"
)

// StrategyQuery selects what the page of a strategy shows.
type StrategyQuery struct {
	Strategy string
	Symbol   string        // may be empty
	Period   time.Duration // of the trades, up to now
}

const longestPeriodHours = 366 * 24

func (s *Server) strategyLive(r *http.Request) (any, bool, error) {
	q, err := strategyQuery(r, false)
	if err != nil {
		return nil, false, err
	}
	body, err := s.node.StrategyLive(q)
	return body, true, err
}

func (s *Server) strategyTrades(r *http.Request) (any, bool, error) {
	q, err := strategyQuery(r, true)
	if err != nil {
		return nil, false, err
	}
	return s.node.StrategyTrades(r.Context(), q)
}

func strategyQuery(r *http.Request, hasPeriod bool) (StrategyQuery, error) {
	q := StrategyQuery{Period: 24 * time.Hour}
	want := "strategy or symbol"
	if hasPeriod {
		want = "strategy, symbol or hours"
	}
	for word, values := range r.URL.Query() {
		switch value := values[len(values)-1]; {
		case word == "strategy":
			q.Strategy = value
		case word == "symbol":
			q.Symbol = value
		case word == "hours" && hasPeriod:
			hours, err := strconv.Atoi(value)
			if err != nil || hours < 1 || hours > longestPeriodHours {
				return q, usage("hours is %q, want a whole number from 1 to %d", value, longestPeriodHours)
			}
			q.Period = time.Duration(hours) * time.Hour
		default:
			return q, usage("unknown query parameter %q, want %s", word, want)
		}
	}
	if q.Strategy == "" {
		return q, usage("the query parameter strategy is missing")
	}
	return q, nil
}
