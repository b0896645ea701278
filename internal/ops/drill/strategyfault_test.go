package drill

import (
	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/strategy"
	"github.com/failshut/failshut/strategy/quoter"
)

// parent is a quoter with an idle child.
type parent struct{ quoter.Quoter }

var parentDef = strategy.Define("parent", func() *parent { return &parent{*quoter.New()} })

func (p *parent) OnStart(c *strategy.Context, _ strategy.Start) error {
	strategy.Spawn(c, "idle", func() actors.Actor[int] {
		return actors.Func[int](func(*actors.Context[int], int) error { return nil })
	})
	return nil
}
