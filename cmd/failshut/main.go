// Command failshut runs, backtests and operates trading nodes with the example strategies.
package main

import (
	"github.com/failshut/failshut"
	"github.com/failshut/failshut/strategy/cross"
	"github.com/failshut/failshut/strategy/model"
	"github.com/failshut/failshut/strategy/openingrange"
	"github.com/failshut/failshut/strategy/protosma"
	"github.com/failshut/failshut/strategy/quoter"
	"github.com/failshut/failshut/strategy/rotation"
	"github.com/failshut/failshut/strategy/sma"
	"github.com/failshut/failshut/strategy/trend"
	"github.com/failshut/failshut/strategy/twoframes"
)

func main() {
	failshut.Main(
		failshut.Strategy("cross", cross.New), failshut.Strategy("quoter", quoter.New), failshut.Strategy("sma", sma.New),
		failshut.Strategy("trend", trend.New), failshut.Strategy("follower", trend.NewFollower),
		failshut.Strategy("twoframes", twoframes.New), failshut.Strategy("openingrange", openingrange.New),
		failshut.Strategy("rotation", rotation.New), failshut.Strategy("model", func() *model.Model { return &model.Model{} }),
		protosma.Define("protosma"),
	)
}
