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

// Bounds of a run of a package's tests, and of one test by itself.
const (
	packageEnds = "6m"
	testEnds    = "2m"
)

// outcome is what a run of tests came to.
type outcome struct {
	built  bool
	passed bool
	test   string  // the first that failed; "" where none is to blame
	hung   bool    // it did not end
	took   float64 // seconds, of that test
	said   string  // the end of what was printed
}

// event is a line of go test -json.
type event struct {
	Action, Test, Output, FailedBuild string
	Elapsed                           float64
}

// test runs the tests that judge, a package or some of its tests, up to the first that fails. A result that go has kept is as good as a new one: it is of
// the same sources.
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

// read takes the first test that failed out of what go test -json prints. Where a panic ended everything it is the last that had begun.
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
			return o, fmt.Errorf("what go test prints: %w", err)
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

// verdict is what became of a mutant.
type verdict struct {
	compiles bool
	by       string  // package and test that found it, "" for none
	took     float64 // seconds, of that test by itself
	said     string  // of the compiler
}

// String returns it for people.
func (v verdict) String() string {
	switch {
	case !v.compiles:
		return "does not compile\n" + v.said
	case v.by == "":
		return "SURVIVED"
	}
	return "found by " + v.by
}

// judge has the tests look for a mutant until one has found it. That has to fail by itself too: one that failed among others, on a
// busy machine, may have failed for another reason. The test that found it the last time is asked first.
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

// found reports whether a test has found a mutant. One that did not end may have waited for something else.
func (o outcome) found(m *mutant, name string) bool {
	return o.built && o.test == name && (!o.hung || m.hangs)
}
