package snapshots

import (
	"fmt"
	"slices"
	"strings"
)

// This file decides whether a state outlasts a change of parameters. `strategy set` records its
// choice in a list that ends with the fingerprint of the new parameters. The other items name
// earlier parameters, whose state is kept or discarded. For any others, the config file decides.

// maxKept bounds the changes that such a list remembers, which matters to a stopped strategy.
const maxKept = 16

const discardPrefix = "not-"

// discarded returns the item that discards the state of a fingerprint. It is shortened, because earlier
// releases keep the state of every fingerprint that occurs anywhere in the list.
func discarded(fingerprint string) string {
	return fmt.Sprintf("%s%.12s", discardPrefix, strings.TrimPrefix(fingerprint, discardPrefix))
}

func isDiscarded(item string) bool { return strings.HasPrefix(item, discardPrefix) }

// NextKept returns the list after a change from the parameters with the fingerprint was to those
// with is.
func NextKept(list []string, was, is string, keep bool) (next []string) {
	if len(list) == 0 || list[len(list)-1] != was {
		list = []string{was}
	}
	for _, item := range list[max(0, len(list)-maxKept):] {
		switch {
		case !keep:
			next = append(next, discarded(item))
		case !isDiscarded(item):
			next = append(next, item)
		}
	}
	return append(next, is)
}

// Discards reports whether the latest change in a list has discarded the state.
func Discards(list []string) bool { return slices.ContainsFunc(list, isDiscarded) }

// Keeping returns an identity that follows a list, provided that its own fingerprint is the last item.
func (id Identity) Keeping(list []string) Identity {
	if all := strings.Join(list, " "); strings.HasSuffix(all, id.fingerprint()) {
		id.kept = all
	}
	return id
}

func (id Identity) acceptsParams(old Identity) bool {
	switch {
	case old.params == id.params, strings.Contains(id.kept, old.fingerprint()):
		return true
	case strings.Contains(id.kept, discarded(old.fingerprint())):
		return false
	}
	return id.keepsState
}
