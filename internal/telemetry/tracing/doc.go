// Package tracing records traces of orders, failovers and operator commands.
//
// The trading path only copies timestamps into preallocated records. Spans are built later: for
// the admin API on request, and for OTLP export on a separate goroutine with the OpenTelemetry SDK.
// Whether to keep an order's trace can therefore depend on its outcome (tail sampling).
package tracing
