package risk

// maxChanges bounds a changeLog. It covers about twenty full syncs.
const maxChanges = 1 << 14

// changeLog is a ring of the cells that the latest entries changed. It is not replicated state. The
// holder follows it, so that its work is proportional to the changes and not to all cells.
type changeLog struct {
	cells []*cell
	count uint64 // number of changes ever added
}

func (g *changeLog) add(c *cell) {
	if len(g.cells) < maxChanges {
		g.cells = append(g.cells, c)
	} else {
		g.cells[g.count%maxChanges] = c
	}
	g.count++
}

// replay calls visit for each change after the first n, oldest first. If the ring no longer holds
// them all, it visits none and returns false.
func (g *changeLog) replay(n uint64, visit func(*cell)) bool {
	if g.count-n > uint64(len(g.cells)) {
		return false
	}
	for ; n < g.count; n++ {
		visit(g.cells[n%maxChanges])
	}
	return true
}
