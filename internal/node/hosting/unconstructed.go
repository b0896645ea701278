package hosting

import (
	"errors"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/strategy"
)

// Unconstructed returns the definition that replaces one whose constructor ends the process. A node
// without peers stops the strategies that use it, runs their exits, and keeps their saved state.
func Unconstructed(name string) strategy.Def {
	return strategy.Define(name, func() *unconstructed { return &unconstructed{} })
}

var errUnconstructed = errors.New("its constructor has ended the process; fix that, and restart the node")

// unconstructed never runs. Its methods make any entry in the config file valid.
type unconstructed struct{}

func (*unconstructed) AcceptsAnyParams()                            {}
func (*unconstructed) OnQuote(*strategy.Context, feeds.Quote) error { return nil }
func (*unconstructed) OnTrade(*strategy.Context, feeds.Trade) error { return nil }
func (*unconstructed) OnBars(*strategy.Context, []feeds.Bar) error  { return nil }

// IsUnconstructed reports whether user was created by a definition from Unconstructed.
func IsUnconstructed(user any) bool {
	_, is := user.(*unconstructed)
	return is
}
