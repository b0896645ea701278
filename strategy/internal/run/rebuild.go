package run

// rebuildState is how far a run has rebuilt the plain fields beside Saved; see shell_rebuild.go.
type rebuildState uint8

const (
	rebuildNone    rebuildState = iota // the run replays no handled bars on top of restored state
	RebuildFailed                      // the same, because that has crashed an earlier run
	RebuildDue                         // once the bars have loaded
	RebuildRunning                     // the handlers have no effects, and State will be put back
	RebuildDone
)

func (st *startup) SetRebuild(to rebuildState) { st.rebuild = to }

// RebuildState returns the progress of the rebuild.
func (st *startup) RebuildState() rebuildState { return st.rebuild }

// Rebuilding reports whether the handlers only rebuild plain fields, and so must have no effects.
func (st *startup) Rebuilding() bool { return st.rebuild == RebuildRunning }

// SkipsHandledBars reports whether the handlers do not receive the bars that an earlier run has handled.
func (st *startup) SkipsHandledBars() bool { return st.restored && st.rebuild <= RebuildFailed }
