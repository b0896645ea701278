package load

import (
	"os"
	"strconv"
	"strings"
	"time"
)

// Cost is the time and memory that the whole process used during a run.
type Cost struct {
	Wall          time.Duration
	CPU           time.Duration // user and system
	Allocs, Bytes uint64
	GC            uint32
}

// resident returns the resident size of the process in bytes, or 0 if it is unavailable.
func resident() int64 {
	b, err := os.ReadFile("/proc/self/statm")
	if err != nil {
		return 0
	}
	fields := strings.Fields(string(b))
	if len(fields) < 2 {
		return 0
	}
	pages, err := strconv.ParseInt(fields[1], 10, 64)
	if err != nil {
		return 0
	}
	return pages * int64(os.Getpagesize())
}
