package nodeplan

import (
	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/strategy"
)

// UnstatedIn returns the settings that f, the file of the plan, leaves open. It knows the warm-up data,
// and so the length of the bars, only of the strategies that this node can run.
func (p *Plan) UnstatedIn(f *config.File) []config.Unstated {
	lacksBars := map[string]bool{}
	for _, s := range p.Strategies {
		if s.Bars.Interval == 0 {
			user, _ := s.Fresh() // reading the file has validated the parameters
			lacksBars[s.Name] = strategy.NeedsOf(user).Bars
		}
	}
	return f.Unstated(func(name string) bool { return lacksBars[name] })
}
