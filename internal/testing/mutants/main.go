// Command mutants runs mutation tests on risk, orders and cluster. It injects known defects one at
// a time with go test -overlay, leaving the sources untouched, and requires a test to detect each.
// It writes a report to bin/mutants.md.
//
// With -simulate, it plants faults in whole nodes instead, and requires the simulator to catch each.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"slices"
	"strings"
)

// pageName is the path of the report that a full run writes.
const pageName = "bin/mutants.md"

func main() {
	only := flag.String("only", "", "test only these comma-separated mutant IDs, and write no report")
	simulated := flag.Bool("simulate", false, "test the simulator with planted faults")
	seeds := flag.Int("seeds", 100, "with -simulate, the number of seeds within which a fault must be caught")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	var err error
	if *simulated {
		err = simulate(ctx, os.Stdout, *only, *seeds)
	} else {
		err = run(ctx, os.Stdout, *only)
	}
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "mutants:", err)
		os.Exit(1)
	}
}

// run tests the selected mutants and prints a JSON summary as its last line. It fails if a mutant
// survives or does not compile.
func run(ctx context.Context, out io.Writer, only string) error {
	list, err := chosen(table(), only)
	if err != nil {
		return err
	}
	dir, err := os.MkdirTemp("", "mutants")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(dir) }()
	overlays, err := writeAll(dir, list) // detect outdated patterns before building anything
	if err != nil {
		return err
	}
	if err := green(ctx, dir, list); err != nil {
		return err
	}
	sum, err := judgeAll(ctx, out, list, overlays)
	if err != nil {
		return err
	}
	if only == "" {
		if err := errors.Join(os.MkdirAll("bin", 0o755), os.WriteFile(pageName, []byte(sum.page()), 0o644)); err != nil {
			return err
		}
	}
	_, err = fmt.Fprintln(out, sum.line())
	return errors.Join(err, sum.err())
}

// judgeAll tests each mutant and prints its result immediately, because a full run takes minutes.
func judgeAll(ctx context.Context, out io.Writer, list []mutant, overlays []string) (*summary, error) {
	page, _ := os.ReadFile(pageName) // optional; the previous report only speeds up the search
	before, sum := killers(string(page)), &summary{}
	for i := range list {
		m := &list[i]
		v, err := judge(ctx, overlays[i], m, before[m.id])
		if err == nil {
			_, err = fmt.Fprintf(out, "%s: %s (%s)\n", m.id, v, m.what)
		}
		if err != nil {
			return nil, fmt.Errorf("%s: %w", m.id, err)
		}
		sum.add(m, v)
	}
	return sum, nil
}

// chosen returns the mutants listed in only, or all if it is empty.
func chosen(all []mutant, only string) ([]mutant, error) {
	if only == "" {
		return all, nil
	}
	ids := strings.Split(only, ",")
	list := slices.DeleteFunc(all, func(m mutant) bool { return !slices.Contains(ids, m.id) })
	if len(list) != len(ids) {
		return nil, fmt.Errorf("-only %s: matched %d of %d IDs; check for unknown or repeated IDs", only, len(list), len(ids))
	}
	return list, nil
}

// green verifies that the tests pass on the unmodified sources.
func green(ctx context.Context, dir string, list []mutant) error {
	nothing, err := writeOverlay(dir, "none", nil)
	if err != nil {
		return err
	}
	var errs []error
	for _, pkg := range packages(list) {
		o, err := test(ctx, nothing, pkg)
		if err != nil {
			return err
		}
		if !o.passed {
			errs = append(errs, fmt.Errorf("tests of %s fail without any mutation: %s\n%s", pkg, o.test, o.said))
		}
	}
	return errors.Join(errs...)
}
