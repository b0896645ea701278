//go:build linux

// Package clients_test runs third-party client libraries against the protocol mocks, to check that
// the mocks speak each venue's protocol. Run it with `make interop-clients`.
//
// The libraries default to real venues, so the tests run in a network namespace that has only a
// loopback interface.
package clients_test

import (
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

const (
	enabledVariable  = "FAILSHUT_CLIENTS"
	isolatedVariable = "FAILSHUT_CLIENTS_ISOLATED" // set in the child process
)

func TestMain(m *testing.M) {
	var err error
	switch {
	case os.Getenv(enabledVariable) != "1":
		os.Exit(m.Run())
	case os.Getenv(isolatedVariable) == "":
		err = rerunIsolated()
	default:
		if err = startLoopback(); err == nil {
			os.Exit(m.Run())
		}
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "run the tests in a network namespace:", err)
		os.Exit(1)
	}
}

// rerunIsolated runs this test binary again in a new network namespace. The user namespace lets it
// do so without root.
func rerunIsolated() error {
	self, err := os.Executable()
	if err != nil {
		return err
	}
	cmd := exec.Command(self, os.Args[1:]...)
	cmd.Env = append(os.Environ(), isolatedVariable+"=1")
	cmd.Stdout, cmd.Stderr = os.Stdout, os.Stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{
		Cloneflags:  syscall.CLONE_NEWUSER | syscall.CLONE_NEWNET,
		UidMappings: []syscall.SysProcIDMap{{HostID: os.Getuid(), Size: 1}},
		GidMappings: []syscall.SysProcIDMap{{HostID: os.Getgid(), Size: 1}},
		Pdeathsig:   syscall.SIGKILL,
	}
	return cmd.Run()
}

// startLoopback brings up the loopback interface, which is down in a new namespace.
func startLoopback() error {
	fd, err := unix.Socket(unix.AF_INET, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return err
	}
	defer func() { _ = unix.Close(fd) }() // nothing was written
	req, err := unix.NewIfreq("lo")
	if err != nil {
		return err
	}
	req.SetUint16(unix.IFF_UP | unix.IFF_LOOPBACK | unix.IFF_RUNNING)
	return unix.IoctlIfreq(fd, unix.SIOCSIFFLAGS, req)
}

// requireClients skips t unless the client tests were requested. Call it before starting a mock.
func requireClients(t *testing.T) {
	t.Helper()
	if os.Getenv(enabledVariable) != "1" {
		t.Skip("run make interop-clients")
	}
}

// runClient runs the compiled form of src/NAME.ts and fails t unless it exits with status 0. The
// script's environment holds only settings, so it inherits no proxy and no credentials.
func runClient(t *testing.T, name string, settings map[string]string) {
	t.Helper()
	interfaces, err := net.Interfaces()
	if err != nil {
		t.Fatal(err)
	}
	for _, i := range interfaces {
		if i.Flags&net.FlagUp != 0 && i.Flags&net.FlagLoopback == 0 {
			t.Fatalf("interface %s is up, want only loopback", i.Name)
		}
	}
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	defer cancel()
	cmd := exec.CommandContext(ctx, "node", filepath.Join("dist", name+".js"))
	cmd.Env = []string{}
	for k, v := range settings {
		cmd.Env = append(cmd.Env, k+"="+v)
	}
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v\n%s", name, err, out)
	}
	t.Logf("%s", out)
}
