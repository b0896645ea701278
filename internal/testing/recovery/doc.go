// Package recovery tests, on whole nodes at Alpaca and Binance, what a strategy gets back after a feed
// outage or a restart.
package recovery
