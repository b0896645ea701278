// Command quoter is the failshut command line with the example market-making strategy built in.
package main

import (
	"github.com/failshut/failshut"
	"github.com/failshut/failshut/strategy/quoter"
)

func main() { failshut.Main(failshut.Strategy("quoter", quoter.New)) }
