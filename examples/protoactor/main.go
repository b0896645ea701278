// Command protoactor is the failshut command line with a strategy that follows the requests of a
// separate protoactor-go program. Run these commands in this directory:
//
//	go run . cert issue certs --new-ca desk --node n1
//	go run . cert issue certs --program model --strategy follower
//	go run . cluster init --config node.yaml
//	go run . run --config node.yaml
//	go run ./program -shares 5 # in another terminal
package main

import (
	"github.com/failshut/failshut"
	"github.com/failshut/failshut/examples/protoactor/follower"
)

func main() { failshut.Main(failshut.Strategy("follower", follower.New)) }
