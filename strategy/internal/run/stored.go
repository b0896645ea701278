package run

import "github.com/failshut/failshut/internal/util/commit"

// This file holds the keys of stored entries that several packages look for.

// VersionKey is the entry that every commit of a run leaves, so it shows that an earlier run has
// committed.
const VersionKey = "version"

// OpeningKeys, followed by an instrument, is the key of its orders that wait for the open. It lies
// among the keys of targets on purpose. A release without such orders takes the entry for the
// target of an instrument that it lacks, so it logs and deletes it. The orders therefore cannot
// return after that release has run the strategy. Another format needs another key.
const OpeningKeys = commit.Targets + "orders in "

// ForgetStored drops the entries of earlier runs.
func (s *State) ForgetStored() { s.Stored = nil }
