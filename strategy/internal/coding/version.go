package coding

// Version is the version of a recording. The zero value stands for the current one.
type Version int

// AtLeast reports whether v has the frames and the rules that version n added.
func (v Version) AtLeast(n Version) bool { return v == 0 || v >= n }
