package cluster

import (
	"slices"

	"github.com/hashicorp/raft-wal/fs"
	"github.com/hashicorp/raft-wal/metadb"
	"github.com/hashicorp/raft-wal/segment"
	"github.com/hashicorp/raft-wal/types"
)

// raft-wal v0.4.2 labels new segments with its default codec ID even when given a custom codec, and
// then refuses to reopen them. The two wrappers below write codecID into the segments and their
// metadata instead.

type stampedMeta struct{ types.MetaStore }

func newStampedMeta() stampedMeta { return stampedMeta{&metadb.BoltMetaDB{}} }

// CommitState implements types.MetaStore.
func (m stampedMeta) CommitState(s types.PersistentState) error {
	s.Segments = slices.Clone(s.Segments)
	for i := range s.Segments {
		s.Segments[i].Codec = codecID
	}
	return m.MetaStore.CommitState(s)
}

type stampedFiler struct{ types.SegmentFiler }

func newStampedFiler(dir string) stampedFiler { return stampedFiler{segment.NewFiler(dir, fs.New())} }

// Create implements types.SegmentFiler. Reopened segments get codecID from the metadata.
func (f stampedFiler) Create(info types.SegmentInfo) (types.SegmentWriter, error) {
	info.Codec = codecID
	return f.SegmentFiler.Create(info)
}
