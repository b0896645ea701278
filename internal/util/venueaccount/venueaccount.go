// Package venueaccount identifies the account at a venue that a journal describes.
package venueaccount

import (
	"fmt"
	"strconv"
	"strings"
)

// Environments of a venue.
const (
	Test = "test"
	Live = "live"
)

// Simulated is the Kind of every venue that runs in the node's process.
const Simulated = "simulated"

// MaxID is the length of the longest ID, in bytes.
const MaxID = 128

// Identity names an account at a venue. The zero value is unknown, and agrees with every other.
type Identity struct {
	Kind        string // the adapter's name, Simulated, or "fix:" and the broker's CompID
	Environment string // Test or Live
	ID          string // empty if it is not known
}

// Encode returns the form that is stored in journals, which must not change. Of two identities that
// agree, the one with an ID has the longer form.
func (i Identity) Encode() string { return i.Environment + "\n" + i.Kind + "\n" + i.ID }

// Parse reverses Encode. It returns the zero value for any other text. It does not allocate.
func Parse(text string) Identity {
	environment, rest, _ := strings.Cut(text, "\n")
	kind, id, whole := strings.Cut(rest, "\n")
	if !whole || kind == "" || environment != Test && environment != Live {
		return Identity{}
	}
	return Identity{Kind: kind, Environment: environment, ID: id}
}

// String describes i, as in `the live alpaca account "1234"`. The ID is the venue's text, so it is
// quoted.
func (i Identity) String() string {
	switch {
	case i.Kind == Simulated:
		return "a simulated account"
	case i.ID == "":
		return fmt.Sprintf("a %s %s account", i.Environment, i.Kind)
	}
	return fmt.Sprintf("the %s %s account %s", i.Environment, i.Kind, strconv.Quote(i.ID))
}

// Check returns an error if other is known to be a different account from i, the journal's.
func (i Identity) Check(other Identity) error {
	if i.Kind == "" || other.Kind == "" {
		return nil
	}
	sameID := i.ID == other.ID || i.ID == "" || other.ID == ""
	if i.Kind == other.Kind && i.Environment == other.Environment && sameID {
		return nil
	}
	return fmt.Errorf("the journal belongs to %v, but the config and key lead to %v", i, other)
}

// AddsTo reports whether i agrees with recorded and says more.
func (i Identity) AddsTo(recorded Identity) bool {
	return recorded.Kind == "" || recorded.ID == "" && i.ID != "" && recorded.Check(i) == nil
}
