//go:build !linux

package crashlog

import (
	"io"
	"os"
)

// limitTrace only closes f on this platform, where system calls go through the C library.
func limitTrace(f *os.File) (io.Closer, error) { return nil, f.Close() }
