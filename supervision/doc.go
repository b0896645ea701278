// Package supervision provides Erlang/OTP-style supervision trees for actors and goroutines.
//
// Describe a tree with [Spec] and [Child], and run it with [Start]. A supervisor starts its
// children in order, each after the previous one is ready, and restarts those that fail. If it
// exceeds its restart limit, it fails in turn. When the root fails, the tree runs its shutdown
// phases and stops.
//
// Each run of a child is an incarnation, numbered by an epoch. Go cannot kill a goroutine, so an
// incarnation that does not stop in time is abandoned and fenced: its [StartContext.Fence] check
// fails from then on. A child must check its fence before each external side effect. At most one
// incarnation of a child is unfenced at any time.
//
// Every decision is a deterministic function of state and input (see [State.Decide]), so decisions
// can be recorded in a [Journal] and replayed.
package supervision
