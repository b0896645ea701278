package actors_test

import (
	"fmt"

	"github.com/failshut/failshut/actors"
)

// Only the first reply reaches the function.
func ExampleReplyFunc() {
	reply := actors.ReplyFunc(func(balance int) error {
		fmt.Println("balance", balance)
		return nil
	})
	fmt.Println(reply.Send(100))
	fmt.Println(reply.Send(125))
	// Output:
	// balance 100
	// <nil>
	// actors: request was already replied to
}
