// Command cross is the failshut command line with the moving-average crossover strategy built in.
package main

import (
	"github.com/failshut/failshut"
	"github.com/failshut/failshut/strategy/cross"
)

func main() { failshut.Main(failshut.Strategy("cross", cross.New)) }
