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

// errSkipped says that this machine cannot do it.
var errSkipped = errors.New("SKIPPED")

// tools are the programs that do the harm, and the package of Debian that has each.
var tools = []struct{ program, from string }{
	{"unshare", "util-linux"}, {"mount", "util-linux"}, {"ip", "iproute2"}, {"nft", "nftables"}, {"strace", "strace"},
}

// enter goes on as the first process of namespaces of its own: networks, mounts and processes. With that process the kernel ends all others in there,
// and unties and unmounts what they had, so that nothing is left behind even by one that was killed. It returns only if it could not.
func enter() error {
	if os.Getuid() != 0 {
		return fmt.Errorf("%w: networks and mounts are for root, and this is uid %d", errSkipped, os.Getuid())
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
	if said, err := exec.Command(apart[0], append(apart[1:], "true")...).CombinedOutput(); err != nil { // as in a container that is not privileged
		return fmt.Errorf("%w: this machine gives root no namespaces: %w: %s", errSkipped, err, said)
	}
	return syscall.Exec(unshare, append(append(apart, self, "-inside"), os.Args[1:]...), os.Environ())
}

// install has apt-get bring what is missing.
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
		return fmt.Errorf("%w: this machine lacks %s, and apt-get did not bring it", errSkipped, strings.Join(missing, ", "))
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
