// Command chaos shows what a cluster is worth when its surroundings fail. The built binary runs as an exchange and three nodes, each with a
// network of its own; a table of faults is done to them, one after the other, and the exchange's ledger alone says whether a promise was broken
// (P1 to P4, P7). It needs root on Linux. What it starts, mounts and connects ends with it, however it ends.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
)

func main() {
	var o options
	flag.StringVar(&o.binary, "binary", "bin/failshut", "the program that is tried")
	flag.StringVar(&o.only, "only", "", "words with a comma between them: only the rows whose name holds one of them")
	flag.IntVar(&o.runs, "runs", 1, "how often each fault is tried")
	flag.BoolVar(&o.times, "times", false, "measure in one standing cluster how long it takes to shut and to open again, over so many runs")
	inside := flag.Bool("inside", false, "the namespaces are there already: this program says it to itself")
	flag.Parse()
	if !*inside {
		err := enter()
		if errors.Is(err, errSkipped) && os.Getenv("CI") == "" {
			fmt.Fprintln(os.Stderr, err)
			return
		}
		end(err)
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := run(ctx, os.Stdout, o)
	stop()
	end(err)
}

func end(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, "chaos:", err)
		os.Exit(1)
	}
	os.Exit(0)
}

// options are what the flags say.
type options struct {
	binary, only string
	runs         int
	times        bool
}

// run tries the faults in a folder of its own, which stays only where one of them was not withstood.
func run(ctx context.Context, out io.Writer, o options) error {
	binary, err := filepath.Abs(o.binary)
	if err != nil {
		return err
	}
	dir, err := os.MkdirTemp("", "chaos")
	if err != nil {
		return err
	}
	if err := connect(ctx); err != nil {
		return errors.Join(err, os.RemoveAll(dir))
	}
	place := place{binary: binary, dir: dir}
	if o.times {
		err = measure(ctx, out, place, chosen(measurements, o.only), o.runs)
	} else {
		err = tryAll(ctx, out, place, chosen(faults, o.only), o.runs)
	}
	if err != nil && ctx.Err() == nil {
		return fmt.Errorf("%w\nwhat was said and kept is in %s", err, dir)
	}
	return errors.Join(err, os.RemoveAll(dir))
}

// chosen are the rows whose name holds one of the words; all of them without a word.
func chosen[R interface{ String() string }](rows []R, words string) (out []R) {
	for _, r := range rows {
		if slices.ContainsFunc(strings.Split(words, ","), func(word string) bool { return strings.Contains(r.String(), strings.TrimSpace(word)) }) {
			out = append(out, r)
		}
	}
	return out
}
