package main

// ofTheCluster lists the defects injected into Raft leadership, membership and storage.
var ofTheCluster = []mutant{
	{
		id: "M7", what: "a leader acts before applying the entries of earlier terms",
		file: "cluster/leadertask.go", judges: byCluster,
		old: `	if err := n.awaitTerm(ctx, term); err != nil {
		return err
	}
`,
		new: ``,
	},
	{
		id: "M12", what: "only the latest of several leadership changes is reported",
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
		id: "M13", what: "a failed write is treated as durable",
		file: "cluster/store.go", judges: []string{"./cluster:Store|Disk"}, // other tests would hang waiting for the node to stop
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
		id: "M14", what: "a log entry's checksum is not verified",
		file: "cluster/codec.go", judges: byCluster,
		old: `binary.LittleEndian.Uint32(b); got != want {`,
		new: `binary.LittleEndian.Uint32(b); got != want && len(b) == 0 {`,
	},
	{
		id: "M29", what: "non-voters count toward the quorum in a membership change",
		file: "cluster/members.go", judges: byCluster,
		old: `one.ID == id && !votes || one.ID != id && one.Role != Voter {`,
		new: `one.ID == id && !votes {`,
	},
	{
		id: "M30", what: "a removed node can rejoin with its old ID",
		file: "cluster/members.go", judges: byCluster,
		old: `	case left:
`,
		new: `	case left && now.Leads:
`,
	},
}
