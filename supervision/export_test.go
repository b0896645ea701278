package supervision

// Hold bounds how many records of a journal may wait for the disk.
func (o Journal) Hold(records int) Journal {
	o.queue = records
	return o
}

// Remembered returns the number of paths of which an idle tree holds any record.
func (t *Tree) Remembered() int {
	k := t.actor
	return len(k.t.ledger.epochs) + len(k.incarnations) + len(k.exitCallbacks) + len(k.restarting) +
		len(k.causes.ended) + len(k.causes.blamed) + len(k.hooks.began) + len(t.workers.byPath)
}

// snapshot returns what Tree.Snapshot would return for this state.
func (t *treeState) snapshot() *Snapshot {
	d := t.draft()
	return d.complete()
}
