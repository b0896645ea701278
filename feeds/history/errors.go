package history

import (
	"errors"
	"fmt"
)

// ErrAmbiguous means that a file can be read in more than one way. Setting a field of [Options]
// resolves the ambiguity.
var ErrAmbiguous = errors.New("history: ambiguous input")

// Error describes a failure to read a history file.
type Error struct {
	File  string // path, followed by the entry's name for a zip archive with several entries
	Place string // such as "line 14"; empty if the error is about the whole file
	Err   error
}

func (e *Error) Error() string {
	if e.Place == "" {
		return fmt.Sprintf("read %s: %v", e.File, e.Err)
	}
	return fmt.Sprintf("read %s: %s: %v", e.File, e.Place, e.Err)
}

// Unwrap returns the cause.
func (e *Error) Unwrap() error { return e.Err }

// ambiguity is an error that matches ErrAmbiguous without repeating its text.
type ambiguity string

func (a ambiguity) Error() string      { return string(a) }
func (ambiguity) Is(target error) bool { return target == ErrAmbiguous }

func ambiguousf(format string, args ...any) error { return ambiguity(fmt.Sprintf(format, args...)) }

// quote quotes a cell for an error message, shortened if it is long.
func quote[T ~string | ~[]byte](cell T) string {
	const longest = 60
	if len(cell) > longest {
		return fmt.Sprintf("%q...", cell[:longest])
	}
	return fmt.Sprintf("%q", cell)
}
