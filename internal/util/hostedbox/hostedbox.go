// Package hostedbox lets a bridge list the mailbox of another library's actor in
// actors.System.Boxes. Package actors sets its functions, which are safe for concurrent use.
package hostedbox

// In both functions, sys is an *actors.System, name is the path of one of its running children, and
// box is a *mailbox.Box.
var (
	// Add lists box under name.
	Add func(sys any, name string, box any)
	// Close closes box and, if it is listed, adds its counters to the totals of name.
	Close func(sys any, name string, box any)
)
