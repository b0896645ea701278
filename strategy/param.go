package strategy

// Param is the effective value of a strategy parameter and its source.
type Param struct {
	Name string // config key; PARENT.NAME for a nested parameter
	Text string // value in config file syntax, without quotes
	From Origin
}

// Origin is where the value of a parameter came from.
type Origin string

// The origins of a value.
const (
	FromDefault Origin = "default" // set by the strategy's constructor
	FromFile    Origin = "file"    // set in the node's config file
	FromFlag    Origin = "flag"    // set on the command line
)

// Param returns the parameter of that name, or the zero Param when the strategy has none.
func (c *Context) Param(name string) Param {
	if !c.valid() {
		return Param{}
	}
	for _, p := range c.s.cfg.Params {
		if p.Name == name {
			return p
		}
	}
	return Param{}
}
