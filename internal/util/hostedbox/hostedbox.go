// Package hostedbox lets a bridge list the mailbox of another library's actor in
// actors.System.Boxes. Package actors sets its functions, which are safe for concurrent use.
package hostedbox

import "github.com/failshut/failshut/mailbox"

// Box is a mailbox of any message type.
type Box interface {
	Stats() mailbox.Stats
	Close(mailbox.Reason) mailbox.Drained
}

var (
	// Add lists box under the name of a running child of the *actors.System sys.
	Add func(sys any, name string, box Box)
	// Close closes box and, if it is listed, adds its counters to the totals of the name.
	Close func(sys any, name string, box Box)
)
