package market

// TradingStatus is the trading state that a venue reports for one instrument.
type TradingStatus uint8

// The trading states. Some market data feeds carry no status messages, so StatusUnreported is
// treated as continuous trading. Orders in that state still need a current market price.
const (
	StatusUnreported TradingStatus = iota // the feed has reported no status
	StatusTrading                         // continuous trading
	StatusAuction                         // orders are collected for an auction and do not match
	StatusPaused                          // a volatility pause, such as limit up-limit down
	StatusHalted                          // a regulatory or operational halt
	StatusClosed                          // outside trading hours
	StatusPreOpen                         // orders are accepted ahead of the open and do not match
)

// Continuous reports whether orders match on arrival.
func (s TradingStatus) Continuous() bool { return s == StatusUnreported || s == StatusTrading }

// String returns the lower-case name of the status.
func (s TradingStatus) String() string {
	names := [...]string{"unreported", "trading", "auction", "paused", "halted", "closed", "pre_open"}
	if int(s) >= len(names) {
		return "invalid"
	}
	return names[s]
}
