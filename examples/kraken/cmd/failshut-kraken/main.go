// Command failshut-kraken is the failshut command with the Kraken feed added.
package main

import (
	"example.com/kraken"

	"github.com/failshut/failshut"
	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/strategy"
	"github.com/failshut/failshut/strategy/cross"
)

var app = failshut.App{
	Strategies: []strategy.Def{failshut.Strategy("cross", cross.New)},
	Feeds:      []feeds.Adapter{kraken.Adapter()},
}

func main() { app.Main() }
