package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path"
	"strings"
	"time"
)

// Timeouts for a package's tests and for a single test.
const (
	packageEnds = "6m"
	testEnds    = "2m"
)

// outcome is the result of one go test run.
type outcome struct {
	built  bool
	passed bool
	test   string  // the first failed test, if any
	hung   bool    // the run timed out
	took   float64 // duration of the failed test in seconds
	said   string  // tail of the output
}

// event is a line of go test -json.
type event struct {
	Action, Test, Output, FailedBuild string
	Elapsed                           float64
}

// test runs the tests selected by who, a package or package:regexp, until the first failure. Cached
// results are valid, because the cache key includes the overlay.
func test(ctx context.Context, overlay, who string, flags ...string) (outcome, error) {
	pkg, some, _ := strings.Cut(who, ":")
	args := append([]string{"test", "-json", "-short", "-failfast", "-vet=off", "-overlay", overlay, "-timeout", packageEnds, "-run", some}, flags...)
	cmd := exec.CommandContext(ctx, "go", append(args, pkg)...)
	cmd.Cancel = func() error { return cmd.Process.Signal(os.Interrupt) }
	cmd.WaitDelay = 10 * time.Second
	var out, problems bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &problems
	err := cmd.Run()
	if ctx.Err() != nil {
		return outcome{}, ctx.Err()
	}
	o, errRead := read(&out)
	var failed *exec.ExitError
	if errRead != nil || err != nil && !errors.As(err, &failed) || o.passed != (err == nil) {
		return o, fmt.Errorf("go test %s: %w\n%s", pkg, errors.Join(err, errRead), problems.String())
	}
	return o, nil
}

// read finds the first failed test in go test -json output. A panic or timeout is attributed to the
// last test started.
func read(r io.Reader) (outcome, error) {
	o := outcome{built: true}
	var running string
	for lines := json.NewDecoder(r); ; {
		var e event
		err := lines.Decode(&e)
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return o, fmt.Errorf("parse go test output: %w", err)
		}
		o.built = o.built && e.FailedBuild == ""
		o.said = tail(o.said + e.Output)
		o.hung = o.hung || strings.HasPrefix(e.Output, "panic: test timed out")
		name, _, part := strings.Cut(e.Test, "/")
		switch {
		case name == "":
			o.passed = e.Action == "pass"
		case e.Action == "run" && !part:
			running = name
		case e.Action == "fail" && (o.test == "" || o.test == name):
			o.test, o.took = name, e.Elapsed
		}
	}
	if !o.passed && o.built && o.test == "" && (o.hung || strings.Contains(o.said, "panic: ")) {
		o.test = running
	}
	return o, nil
}

func tail(s string) string { return s[max(0, len(s)-4000):] }

// verdict is the result of testing one mutant.
type verdict struct {
	compiles bool
	by       string  // package and test that detected it; empty if it survived
	took     float64 // duration of that test in seconds
	said     string  // compiler output
}

// String describes the verdict.
func (v verdict) String() string {
	switch {
	case !v.compiles:
		return "does not compile\n" + v.said
	case v.by == "":
		return "SURVIVED"
	}
	return "found by " + v.by
}

// judge looks for a test that detects m, starting with the one from the previous run. A test counts
// only if it also fails when run alone, which excludes failures caused by load.
func judge(ctx context.Context, overlay string, m *mutant, before string) (verdict, error) {
	if pkg, name, ok := cutLast(before); ok {
		if o, err := alone(ctx, overlay, pkg, name); err != nil || o.found(m, name) {
			return verdict{compiles: true, by: before, took: o.took}, err
		}
	}
	for _, who := range m.judges {
		pkg, _, _ := strings.Cut(who, ":")
		skip := "^$"
		for {
			o, err := test(ctx, overlay, who, "-skip", skip)
			if err != nil || !o.built {
				return verdict{said: o.said}, err
			}
			if o.test == "" {
				break
			}
			again, err := alone(ctx, overlay, pkg, o.test)
			if err != nil || again.found(m, o.test) {
				return verdict{compiles: true, by: path.Clean(pkg) + "." + o.test, took: again.took}, err
			}
			skip += "|^" + o.test + "$"
		}
	}
	return verdict{compiles: true}, nil
}

func alone(ctx context.Context, overlay, pkg, name string) (outcome, error) {
	return test(ctx, overlay, pkg, "-run", "^"+name+"$", "-timeout", testEnds)
}

// found reports whether the named test detected m. A timeout counts only if m.hangs is set.
func (o outcome) found(m *mutant, name string) bool {
	return o.built && o.test == name && (!o.hung || m.hangs)
}
