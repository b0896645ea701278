package supervision

import (
	"cmp"
	"fmt"
	"time"
)

// Names selects where the names of supervised children must be unique. It affects only the
// validation of specs and of StartChild calls.
type Names uint8

// The uniqueness scopes for child names.
const (
	Siblings Names = iota + 1 // unique within one supervisor; used by Start
	TreeWide                  // unique in the whole tree; used by test scripts, which omit paths
)

// BadSpec identifies an invalid field of a supervisor or child. Validation checks a supervisor's
// own fields first and then its children, depth first. [Start] reports all errors; a request such
// as [Tree.StartChild] reports only the first.
type BadSpec struct{ Name, Field string }

// validValues describes the accepted values of each field, for error messages.
var validValues = map[string]string{
	"strategy": "one_for_one, rest_for_one, one_for_all or simple_one_for_one", "intensity": "0 or more", "period": "more than 0",
	"auto_shutdown": "never, any_significant or all_significant (only never with simple_one_for_one)", "budget": "no budget, or positive Starts and Within on the root supervisor",
	"children":  "at most 256 nested supervisors, and exactly one worker with simple_one_for_one",
	"duplicate": "a name that no sibling has", "name": "1 to 64 letters, digits, '_', '-', '.'", "restart": "permanent, transient or temporary",
	"significant": "a non-permanent child of a supervisor that has auto_shutdown enabled", "shutdown": "0 or more, or Brutal (workers only)",
	"start_timeout": "more than 0", "class": "plain, feed, strategy, orders or risk (for a supervisor plain, or strategy if it is temporary)", "ready": "manual readiness unless the class is plain",
	"backoff": "0 < base <= cap and reset > 0, or none", "watchdog": "0 or more", "recorder": "a power of two up to 65536, 0 or none",
	"start": "exactly one of Start and Sub",
}

// Error returns the name of the child or supervisor, the invalid field and its accepted values.
func (b *BadSpec) Error() string {
	return fmt.Sprintf("%s: %s, want %s", b.Name, b.Field, validValues[b.Field])
}

// check collects the validation errors of a spec, depth first.
type check struct {
	names Names
	seen  map[string]bool // names seen so far; used with TreeWide
	bad   []*BadSpec
}

// checkTree returns all validation errors of root and its descendants.
func checkTree(root *Spec, names Names) []*BadSpec {
	c := check{names: names, seen: map[string]bool{}}
	if !depthOK(root, 0) {
		c.report(root.Name, "children")
		return c.bad
	}
	if names == Siblings && !validName(root.Name) {
		c.report(root.Name, "name")
	}
	c.seen[root.Name] = true
	c.sup(root.Name, root, true)
	return c.bad
}

// checkChild returns the first validation error of a dynamically added child. It does not compare
// the name with those of existing children.
func checkChild(ch *Child, sup *Spec, names Names) *BadSpec {
	c := check{names: names, seen: map[string]bool{}}
	if ch.Sub != nil && !depthOK(ch.Sub, 1) {
		return &BadSpec{ch.Name, "children"}
	}
	c.child(ch, sup)
	if len(c.bad) == 0 {
		return nil
	}
	return c.bad[0]
}

// depthOK reports whether s is nested less than nestMax deep. It is false for a cyclic spec.
func depthOK(s *Spec, depth int) bool {
	if depth >= nestMax {
		return false
	}
	for i := range s.Children {
		if sub := s.Children[i].Sub; sub != nil && !depthOK(sub, depth+1) {
			return false
		}
	}
	return true
}

func (c *check) report(name, field string) { c.bad = append(c.bad, &BadSpec{name, field}) }

func (c *check) sup(name string, s *Spec, root bool) {
	simple := s.Strategy == SimpleOneForOne
	for _, f := range []struct {
		field string
		bad   bool
	}{
		{"strategy", !s.Strategy.valid()},
		{"intensity", s.Intensity < 0},
		{"period", s.Period <= 0},
		{"auto_shutdown", s.AutoShutdown >= autoShutdownEnd || (simple && s.AutoShutdown != NeverShutdown)},
		{"budget", !s.Budget.valid() || (!root && s.Budget != Budget{})},
		{"children", simple && (len(s.Children) != 1 || s.Children[0].Sub != nil)},
	} {
		if f.bad || s.unread[f.field] {
			c.report(name, f.field)
		}
	}
	seen := map[string]bool{}
	if c.names == TreeWide {
		seen = c.seen
	}
	for i := range s.Children {
		ch := &s.Children[i]
		if seen[ch.Name] {
			c.report(ch.Name, "duplicate")
		}
		seen[ch.Name] = true
		c.child(ch, s)
	}
}

// child validates one child. The caller checks for duplicate names.
func (c *check) child(ch *Child, sup *Spec) {
	sub := ch.Sub != nil
	for _, f := range []struct {
		field string
		bad   bool
	}{
		{"name", c.names == Siblings && !validName(ch.Name)},
		{"restart", !ch.Restart.valid()},
		{"significant", ch.Significant && (ch.Restart == Permanent || sup.AutoShutdown == NeverShutdown)},
		{"shutdown", ch.Shutdown < 0 && (ch.Shutdown != Brutal || sub)},
		{"start_timeout", ch.StartTimeout <= 0},
		{"class", !ch.Class.valid() || (sub && ch.Class != Plain && !ch.auxiliary())},
		{"ready", false},
		{"backoff", !ch.Backoff.valid()},
		{"watchdog", ch.Watchdog < 0},
		{"recorder", !validRecorder(ch.Recorder)},
		{"start", c.names == Siblings && (ch.Start == nil) != sub},
	} {
		if f.bad || ch.unread[f.field] {
			c.report(ch.Name, f.field)
		}
	}
	if sub {
		c.sup(ch.Name, ch.Sub, false)
	}
}

// checkUnjournaled returns the error of a dynamically added child that the state machine must not
// see, because a cyclic spec cannot be journaled.
func checkUnjournaled(ch *Child) *BadSpec {
	if ch.Sub != nil && !depthOK(ch.Sub, 1) {
		return &BadSpec{ch.Name, "children"}
	}
	return nil
}

// validName reports whether s may be a part of a path: 1 to 64 letters, digits, '_', '-', '.'.
func validName(s string) bool {
	if s == "" || len(s) > 64 {
		return false
	}
	for _, r := range []byte(s) {
		switch {
		case r >= 'a' && r <= 'z', r >= 'A' && r <= 'Z', r >= '0' && r <= '9', r == '_', r == '-', r == '.':
		default:
			return false
		}
	}
	return true
}

// withDefaults returns a copy of s with defaults applied to all of its descendants.
func withDefaults(s Spec) Spec {
	kids := make([]Child, len(s.Children))
	for i, c := range s.Children {
		kids[i] = childWithDefaults(c)
	}
	s.Children = kids
	return s
}

func childWithDefaults(c Child) Child {
	stop, start := 5*time.Second, 10*time.Second
	if c.Sub != nil {
		sub := withDefaults(*c.Sub)
		c.Sub, stop, start = &sub, Infinity, Infinity
	}
	c.Shutdown = cmp.Or(c.Shutdown, stop)
	c.StartTimeout = cmp.Or(c.StartTimeout, start)
	c.Class = cmp.Or(c.Class, Plain)
	return c
}
