package run

import "github.com/failshut/failshut/internal/util/commit"

// This file holds the keys of stored entries that several packages look for.

// VersionKey is the key of the entry with the format version of the others. A run that commits
// always stores it, so its presence shows that an earlier run has committed.
const VersionKey = "version"

// OpeningKeys is the prefix of the keys of orders that wait for the market to open. The instrument
// follows it.
//
// It begins with the prefix of stored targets, to make a downgrade safe. A release that does not
// know these orders reads the key as the target of an unknown instrument, "orders in ...", so it
// logs and deletes the entry. If the entry survived, a later upgrade would send orders that are out
// of date. A change of the entry's format needs a new key.
const OpeningKeys = commit.Targets + "orders in "

// ForgetStored drops State.Stored, the entries that this run has read at its start. It deletes
// nothing from the journal.
func (s *State) ForgetStored() { s.Stored = nil }
