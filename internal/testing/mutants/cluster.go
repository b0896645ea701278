package main

// ofTheCluster are defects of the replicated log: of who leads, who votes, and what is on the disk.
var ofTheCluster = []mutant{
	{
		id: "M7", what: "a leader acts before it has applied what was acknowledged before its term",
		file: "cluster/duty.go", judges: byCluster,
		old: `	if err := n.settle(ctx, term); err != nil {
		return err
	}
`,
		new: ``,
	},
	{
		id: "M12", what: "of several changes of leadership the newest alone is heard, as from the engine's own channel",
		file: "cluster/node.go", judges: byCluster,
		old: `		case leading := <-n.notify:
`,
		new: `		case leading := <-n.notify:
			for len(n.notify) > 0 {
				leading = <-n.notify
			}
`,
	},
	{
		id: "M13", what: "a write that failed is taken for one that is on the disk",
		file: "cluster/store.go", judges: []string{"./cluster:Store|Disk"}, // the others wait for nodes that should have ended
		old: `	if err != nil {
		s.dead.Store(true)
		err = fmt.Errorf("%w: %s: %w", ErrStore, call, err)
		s.fatal(err)
	}
	return err
}`,
		new: `	return nil
}`,
	},
	{
		id: "M14", what: "an entry of the log is believed without its checksum",
		file: "cluster/codec.go", judges: byCluster,
		old: `binary.LittleEndian.Uint32(b); got != want {`,
		new: `binary.LittleEndian.Uint32(b); got != want && len(b) == 0 {`,
	},
	{
		id: "M29", what: "members without a vote count where it is asked whether enough voters are left",
		file: "cluster/members.go", judges: byCluster,
		old: `one.ID == id && !votes || one.ID != id && one.Role != Voter {`,
		new: `one.ID == id && !votes {`,
	},
	{
		id: "M30", what: "a node that was removed may come back under its name",
		file: "cluster/members.go", judges: byCluster,
		old: `	case left:
`,
		new: `	case left && now.Leads:
`,
	},
}
