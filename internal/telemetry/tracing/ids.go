package tracing

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"hash/maphash"

	"go.opentelemetry.io/otel/trace"
)

// seeds make IDs unique to this process. Client order IDs alone repeat between clusters.
var seeds = [2]maphash.Seed{maphash.MakeSeed(), maphash.MakeSeed()}

// OrderTraceID returns the ID, in hexadecimal, of this process's trace of an order.
func OrderTraceID(clOrdID string) string { return localID(clOrdID).String() }

// FailoverTraceID returns the ID, in hexadecimal, of the trace of the failover that began a Raft
// term. Every node computes the same ID, so none has to be sent.
func FailoverTraceID(cluster string, term uint64) string { return termID(cluster, term).String() }

func localID(name string) (id trace.TraceID) {
	binary.BigEndian.PutUint64(id[:8], maphash.String(seeds[0], name))
	binary.BigEndian.PutUint64(id[8:], maphash.String(seeds[1], name))
	return id
}

func termID(cluster string, term uint64) trace.TraceID {
	sum := sha256.Sum256(fmt.Appendf(nil, "failover %s %d", cluster, term))
	return trace.TraceID(sum[:16])
}
