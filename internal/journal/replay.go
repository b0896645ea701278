package journal

import "iter"

// ReplayDir is like Log.Replay for a journal that is not open. It writes nothing and takes no lock,
// so it can fail while another process writes the journal.
func ReplayDir(fs FS, dir string) iter.Seq2[Record, error] {
	return func(yield func(Record, error) bool) {
		c, err := findCheckpoint(fs, dir)
		if err != nil {
			yield(Record{}, err)
			return
		}
		replayFrom(fs, dir, c, yield)
	}
}

// findCheckpoint returns the latest complete checkpoint, or the zero value.
func findCheckpoint(fs FS, dir string) (latest Checkpoint, _ error) {
	firsts, err := listSegments(fs, dir)
	if err != nil || len(firsts) == 0 {
		return latest, err
	}
	start, err := startOf(fs, dir, firsts)
	if err != nil {
		return latest, err
	}
	var parts checkpointScanner
	for r, err := range Read(fs, dir, start) {
		if err != nil {
			return latest, err
		}
		if c, whole := parts.scan(r); whole {
			latest = c
		}
	}
	return latest, nil
}

// replayFrom yields the records of c, which may be zero, and then those after the last that it
// covers.
func replayFrom(fs FS, dir string, c Checkpoint, yield func(Record, error) bool) {
	more := true
	if c.Close > 0 {
		Read(fs, dir, c.First)(func(r Record, err error) bool {
			if err == nil && r.Kind != KindCheckpoint {
				return true
			}
			more = yield(r, err)
			return more && r.LSN != c.Close
		})
	}
	if more {
		Read(fs, dir, c.from())(yield)
	}
}
