// Command trimprofile copies a CPU profile from standard input to standard output, without what the
// compiler does not need for profile-guided optimization. The result names no file of the machine that
// recorded it.
package main

import (
	"fmt"
	"io"
	"os"

	"github.com/google/pprof/profile"
)

func main() {
	if err := trim(os.Stdout, os.Stdin); err != nil {
		fmt.Fprintln(os.Stderr, "trimprofile:", err)
		os.Exit(1)
	}
}

// edgeFrames is how much of a stack is kept. The compiler weighs a call only by the innermost two frames.
const edgeFrames = 2

func trim(out io.Writer, in io.Reader) error {
	p, err := profile.Parse(in)
	if err != nil {
		return fmt.Errorf("read the profile: %w", err)
	}
	p.Mapping = nil
	p.TimeNanos = 0
	for _, s := range p.Sample {
		s.Location = s.Location[:min(len(s.Location), edgeFrames)]
		s.Label = nil
	}
	for _, l := range p.Location {
		l.Mapping = nil
		l.Address = 0
	}
	for _, f := range p.Function {
		f.Filename = ""
	}
	return p.Compact().Write(out)
}
