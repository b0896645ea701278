package supervision

// views holds the snapshots of the running supervisors, and updates only those that have changed.
type views struct {
	root    *viewNode
	changed map[string]bool // paths of the supervisors that started, decided or ended since update
}

// touch records that the snapshot of the supervisor at path is out of date.
func (v *views) touch(path string) {
	if v.changed == nil {
		v.changed = map[string]bool{}
	}
	v.changed[path] = true
}

// update returns the snapshots of the running supervisors.
func (v *views) update(running map[string]*State) *viewNode {
	for path := range v.changed {
		before, after := v.root.split(path)
		if s := running[path]; s != nil {
			before = before.concat(&viewNode{view: s.snapshot(), priority: priorityOf(path)})
		}
		v.root = before.concat(after)
	}
	v.changed = nil // A cleared map would keep the size of the largest batch.
	return v.root
}

// viewNode is a node of an immutable treap that is ordered by path. A change copies a logarithmic
// number of nodes and shares the rest. A nil node is an empty treap.
type viewNode struct {
	view        *Supervisor
	priority    uint64 // no node below has a higher one
	left, right *viewNode
}

// priorityOf hashes path, which balances the treap without a source of randomness.
func priorityOf(path string) (h uint64) {
	for i := range len(path) {
		h = (h ^ uint64(path[i])) * 0x9e3779b97f4a7c15
		h ^= h >> 32
	}
	return h
}

// split returns the supervisors before path and those after it.
func (n *viewNode) split(path string) (before, after *viewNode) {
	switch {
	case n == nil:
		return nil, nil
	case n.view.Path == path:
		return n.left, n.right
	case n.view.Path < path:
		before, after = n.right.split(path)
		return n.with(n.left, before), after
	}
	before, after = n.left.split(path)
	return before, n.with(after, n.right)
}

// concat returns the supervisors of n followed by those of after.
func (n *viewNode) concat(after *viewNode) *viewNode {
	switch {
	case n == nil:
		return after
	case after == nil:
		return n
	case n.priority > after.priority:
		return n.with(n.left, n.right.concat(after))
	}
	return after.with(n.concat(after.left), after.right)
}

// with returns a copy of n that has other subtrees.
func (n *viewNode) with(left, right *viewNode) *viewNode {
	return &viewNode{view: n.view, priority: n.priority, left: left, right: right}
}

// appendTo appends the supervisors to list, sorted by path.
func (n *viewNode) appendTo(list []*Supervisor) []*Supervisor {
	if n == nil {
		return list
	}
	return n.right.appendTo(append(n.left.appendTo(list), n.view))
}
