// Package model is an example strategy that asks an HTTP server for a position at each bar. The
// server answers GET URL?price=101.5 with a whole number of units, such as -2. While it is slow or
// down, the position stays as it is, and the strategy continues to handle its other events.
package model
