package nodetest

import (
	"net"
	"net/http"
	"strings"
	"sync"
	"time"
)

// Service is a set of the parts of a Broker's API that can fail on their own.
type Service uint8

// The services.
const (
	OrderEntry Service = 1 << iota // with the account's queries and events
	LiveData                       // the stream of quotes and trades, and its snapshots
	BarHistory
)

// MarketData is both services of a feed.
const MarketData = LiveData | BarHistory

func serviceOf(r *http.Request) Service {
	switch path := r.URL.Path; {
	case path == "/v2/stocks/bars", path == "/api/v3/klines":
		return BarHistory
	case path == "/v2/iex", path == "/v2/sip", strings.HasPrefix(path, "/v2/stocks/"):
		return LiveData
	case path == "/api/v3/depth", r.URL.Query().Has("streams"):
		return LiveData
	}
	return OrderEntry
}

// Disconnect closes every member's connections to the services, and for d closes each new one without a
// reply. A request that is under way still takes effect. It is safe for concurrent use.
func (b *Broker) Disconnect(services Service, d time.Duration) {
	for s, outage := range b.outages {
		if services&s != 0 {
			outage.begin(d)
		}
	}
}

// serviceOutage has the connections on which a Service is answering. The zero value is up.
type serviceOutage struct {
	mu    sync.Mutex
	until time.Time
	conns map[net.Conn]bool
}

func (o *serviceOutage) begin(d time.Duration) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.until = time.Now().Add(max(d, time.Until(o.until)))
	for c := range o.conns {
		_ = c.Close() // a pipe cannot fail
	}
}

// admit reports whether the service is up. If so, the next outage closes c unless it is released.
func (o *serviceOutage) admit(c net.Conn) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	if time.Now().Before(o.until) {
		return false
	}
	if o.conns == nil {
		o.conns = map[net.Conn]bool{}
	}
	o.conns[c] = true
	return true
}

func (o *serviceOutage) release(c net.Conn) {
	o.mu.Lock()
	defer o.mu.Unlock()
	delete(o.conns, c)
}

// withOutages passes requests to next while their service is up.
func (b *Broker) withOutages(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		outage, c := b.outages[serviceOf(r)], r.Context().Value(connKey{}).(net.Conn)
		if !outage.admit(c) {
			panic(http.ErrAbortHandler)
		}
		defer outage.release(c)
		next.ServeHTTP(w, r)
	})
}
