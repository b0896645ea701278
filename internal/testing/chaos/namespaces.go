package main

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"
)

// errSkipped means that this machine cannot run the tests.
var errSkipped = errors.New("SKIPPED")

// tools lists the required programs and their Debian packages.
var tools = []struct{ program, from string }{
	{"unshare", "util-linux"}, {"mount", "util-linux"}, {"ip", "iproute2"}, {"nft", "nftables"}, {"strace", "strace"},
}

// enter re-executes this program as PID 1 in new network, mount and PID namespaces. When it exits,
// even by SIGKILL, the kernel removes all its processes, networks and mounts. enter returns only on
// failure.
func enter() error {
	if os.Getuid() != 0 {
		return fmt.Errorf("%w: creating namespaces requires root, but the uid is %d", errSkipped, os.Getuid())
	}
	if err := install(); err != nil {
		return err
	}
	self, err := os.Executable()
	if err != nil {
		return err
	}
	unshare, err := exec.LookPath("unshare")
	if err != nil {
		return err
	}
	apart := []string{unshare, "--mount", "--net", "--pid", "--fork", "--mount-proc", "--kill-child"}
	if said, err := exec.Command(apart[0], append(apart[1:], "true")...).CombinedOutput(); err != nil { // fails in an unprivileged container
		return fmt.Errorf("%w: cannot create namespaces: %w: %s", errSkipped, err, said)
	}
	return syscall.Exec(unshare, append(append(apart, self, "-inside"), os.Args[1:]...), os.Environ())
}

// install installs missing tools with apt-get.
func install() error {
	missing := lacking()
	if len(missing) == 0 {
		return nil
	}
	fmt.Fprintln(os.Stderr, "installing", strings.Join(missing, ", "))
	for _, args := range [][]string{{"update", "-qq"}, append([]string{"install", "-y", "-qq", "--no-install-recommends"}, missing...)} {
		cmd := exec.Command("apt-get", args...)
		cmd.Stdout, cmd.Stderr = os.Stderr, os.Stderr
		if err := cmd.Run(); err != nil {
			return fmt.Errorf("%w: this machine lacks %s: apt-get %s: %w", errSkipped, strings.Join(missing, ", "), args[0], err)
		}
	}
	if missing = lacking(); len(missing) > 0 {
		return fmt.Errorf("%w: %s still missing after apt-get install", errSkipped, strings.Join(missing, ", "))
	}
	return nil
}

func lacking() (packages []string) {
	for _, t := range tools {
		if _, err := exec.LookPath(t.program); err != nil && !slices.Contains(packages, t.from) {
			packages = append(packages, t.from)
		}
	}
	return packages
}
