package binancetest

import (
	"fmt"
	"net/http"
	"time"
)

const (
	orderWindow = 10 * time.Second
	banAfter    = 10 // requests over the limit in one minute; Binance does not publish its number
	banFor      = 2 * time.Minute
)

func (m method) weightOf(r *request) int {
	switch {
	case m.name == "openOrders.status" && !r.has("symbol"):
		return 80
	case m.name == "myTrades" && r.has("orderId"):
		return 5
	}
	return m.weight
}

// charge adds a request's weight, or rejects it if that exceeds the limit.
func (s *server) charge(weight int) error {
	minute := s.x.Now().Truncate(time.Minute)
	s.mu.Lock()
	defer s.mu.Unlock()
	if !minute.Equal(s.minute) {
		s.minute, s.weight, s.refusals = minute, 0, 0
	}
	if s.weight += weight; s.weight <= s.cfg.WeightLimit {
		return nil
	}
	if err := s.x.Admit(); err != nil {
		return err
	}
	if s.refusals++; s.refusals == banAfter {
		s.x.Ban(banFor)
	}
	return &apiError{
		status: http.StatusTooManyRequests, code: -1003, retryAfter: minute.Add(time.Minute),
		msg: fmt.Sprintf("Too much request weight used; current limit is %d request weight per 1 MINUTE.", s.cfg.WeightLimit),
	}
}

func (s *server) refund(weight int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.weight = max(0, s.weight-weight)
}

func (s *server) usedWeight() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.weight
}

// unfilledOrders counts the orders of the current window that have no fill.
func (s *server) unfilledOrders() (count int) {
	start := s.x.Now().Truncate(orderWindow)
	for _, o := range s.x.State().Orders {
		if o.Cum == 0 && o.Created.Truncate(orderWindow).Equal(start) {
			count++
		}
	}
	return count
}

func (s *server) checkOrderCount() error {
	if s.unfilledOrders() < s.cfg.OrderLimit {
		return nil
	}
	return &apiError{
		status: http.StatusTooManyRequests, code: -1015, retryAfter: s.x.Now().Truncate(orderWindow).Add(orderWindow),
		msg: fmt.Sprintf("Too many new orders; current limit is %d orders per 10 SECOND.", s.cfg.OrderLimit),
	}
}

func (s *server) rateLimits() (weight, orders object) {
	return object{"rateLimitType": "REQUEST_WEIGHT", "interval": "MINUTE", "intervalNum": 1, "limit": s.cfg.WeightLimit},
		object{"rateLimitType": "ORDERS", "interval": "SECOND", "intervalNum": 10, "limit": s.cfg.OrderLimit}
}
