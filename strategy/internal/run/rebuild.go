package run

// rebuildState is the progress of a rebuild. A strategy can keep part of its state in
// strategy.Saved, which a start restores, and the rest in unsaved fields, which a restart loses. The
// shell rebuilds those fields by replaying the bars that an earlier run has handled, and then
// undoes what the replay did to the saved part.
type rebuildState uint8

// The states of a rebuild. SkipsHandledBars depends on their order.
const (
	rebuildNone    rebuildState = iota // the run replays no handled bars on top of restored state
	RebuildFailed                      // the same, because that has crashed an earlier run
	RebuildDue                         // once the bars have loaded
	RebuildRunning                     // the handlers have no effects, and the saved state will be put back
	RebuildDone
)

// SetRebuild records the progress of the rebuild.
func (st *startup) SetRebuild(to rebuildState) { st.rebuild = to }

// RebuildState returns the progress of the rebuild.
func (st *startup) RebuildState() rebuildState { return st.rebuild }

// Rebuilding reports whether the handlers only rebuild unsaved fields, and so must have no effects.
func (st *startup) Rebuilding() bool { return st.rebuild == RebuildRunning }

// SkipsHandledBars reports whether the handlers do not receive the bars that an earlier run has
// handled.
func (st *startup) SkipsHandledBars() bool { return st.restored && st.rebuild <= RebuildFailed }
