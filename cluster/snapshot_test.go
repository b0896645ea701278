package cluster

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/hashicorp/raft"
)

func openTestSnapshots(t *testing.T) snapshots {
	st, snaps, err := openDisk(Config{Dir: t.TempDir(), Tuning: DefaultTuning()}, raftLogger(nil))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := st.close(); err != nil {
			t.Error(err)
		}
	})
	return snaps.(snapshots)
}

func fileNames(t *testing.T, dir string) (names []string) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		t.Fatal(err)
	}
	for _, e := range entries {
		names = append(names, e.Name())
	}
	return names
}

func TestSnapshotFilesAreDurableBeforeItIsPublished(t *testing.T) {
	snaps := openTestSnapshots(t)
	var synced []string
	snaps.syncDir = func(dir string) error {
		if published, err := snaps.List(); err != nil || len(published) > 0 {
			t.Errorf("%d snapshots are published before the sync, error %v", len(published), err)
		}
		synced = fileNames(t, dir)
		return nil
	}
	to, err := snaps.Create(raft.SnapshotVersionMax, 10, 2, raft.Configuration{}, 1, nil)
	if err != nil {
		t.Fatal(err)
	}
	if err := to.Close(); err != nil {
		t.Fatal(err)
	}
	if files := fileNames(t, filepath.Join(snaps.dir, to.ID())); len(files) == 0 || !slices.Equal(files, synced) {
		t.Errorf("the snapshot has the files %q, of which %q were synced", files, synced)
	}
}

func TestSnapshotThatCannotBeSyncedIsRemoved(t *testing.T) {
	snaps := openTestSnapshots(t)
	snaps.syncDir = func(string) error { return errUnplugged }
	if _, err := snaps.Create(raft.SnapshotVersionMax, 10, 2, raft.Configuration{}, 1, nil); !errors.Is(err, errUnplugged) {
		t.Errorf("Create() error = %v, want the failure of the sync", err)
	}
	if left := fileNames(t, snaps.dir); len(left) > 0 {
		t.Errorf("%q is left behind", left)
	}
}
