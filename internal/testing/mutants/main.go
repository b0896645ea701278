// Command mutants shows that the tests of risk, orders and cluster can fail. It puts the defects that the design fears into the code, one
// after the other, and wants an ordinary test of the product to find each of them. The sources stay as they are: a defect is given
// to the build beside them (go test -overlay). What it saw is written to risk/MUTANTS.md.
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

// pageName is the page that a whole run writes.
const pageName = "risk/MUTANTS.md"

func main() {
	only := flag.String("only", "", "ids with a comma between them: judge these alone, and write no page")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	err := run(ctx, os.Stdout, *only)
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "mutants:", err)
		os.Exit(1)
	}
}

// run judges the table, or a part of it. Its last line is the sum in JSON; the error says what keeps the run from being a proof.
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
	overlays, err := writeAll(dir, list) // before anything is built: a table that does not fit the sources proves nothing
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
		if err := os.WriteFile(pageName, []byte(sum.page()), 0o644); err != nil {
			return err
		}
	}
	_, err = fmt.Fprintln(out, sum.line())
	return errors.Join(err, sum.err())
}

// judgeAll tells of each mutant as soon as it is judged: all of them take minutes.
func judgeAll(ctx context.Context, out io.Writer, list []mutant, overlays []string) (*summary, error) {
	page, _ := os.ReadFile(pageName) // without one nobody is asked first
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

// chosen returns the mutants that are named, all of them where none is.
func chosen(all []mutant, only string) ([]mutant, error) {
	if only == "" {
		return all, nil
	}
	ids := strings.Split(only, ",")
	list := slices.DeleteFunc(all, func(m mutant) bool { return !slices.Contains(ids, m.id) })
	if len(list) != len(ids) {
		return nil, fmt.Errorf("-only %s names %d of the table, want each of its %d ids there once", only, len(list), len(ids))
	}
	return list, nil
}

// green wants every test that is to judge to pass on the sources as they are.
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
			errs = append(errs, fmt.Errorf("without any defect %s does not pass, so its tests judge nothing: %s\n%s", pkg, o.test, o.said))
		}
	}
	return errors.Join(errs...)
}
