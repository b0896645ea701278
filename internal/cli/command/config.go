package command

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/internal/telemetry/logging"
)

// PrintWarnings prints the warnings of a config file, one per line.
func (env *Env) PrintWarnings(f *config.File) {
	for _, w := range f.Warnings {
		w.Message, w.Excerpt = "warning: "+w.Message, ""
		env.Progressf("%s", logging.Warning(config.Mistakes{w}.Text(f.Name)))
	}
}

// ReadConfig reads and parses a config file. It returns only I/O errors; validation errors are
// recorded in the File.
func (env *Env) ReadConfig(name string) (*config.File, error) {
	return env.ReadMember(name, env.selectedMember())
}

// ReadMember is like ReadConfig, for the given member of a shared file.
func (env *Env) ReadMember(name, member string) (*config.File, error) {
	src, err := ReadLimited(name, config.MaxBytes)
	if err != nil {
		return nil, WithExit(ExitFailure, fmt.Errorf("read config file: %w", err))
	}
	return config.ReadMember(name, src, member, env.Defs, env.Registry), nil
}

// DataDir returns flag if it is set, or else node.data resolved relative to the config file.
func DataDir(flag, name string, f *config.File) string {
	return cmp.Or(flag, beside(name, f.Node.Node.Data))
}

// beside resolves path against the directory of a config file.
func beside(file, path string) string {
	if filepath.IsAbs(path) {
		return path
	}
	return filepath.Join(filepath.Dir(file), path)
}

// LoadConfig reads a config file and prints its warnings. It fails if the file is invalid or of
// another kind.
func (env *Env) LoadConfig(flag, name string, kind config.Kind) (*config.File, error) {
	if name == "" {
		return nil, Usagef("--%s is missing, want a %s config file", flag, kind)
	}
	f, err := env.ReadConfig(name)
	if err != nil {
		return nil, err
	}
	if env.Server && flag == "config" {
		env.adoptLogFormat(f)
		env.QueueOutput()
	}
	if err := env.checkMember(name, f); err != nil {
		return nil, err
	}
	if len(f.Mistakes) > 0 {
		return nil, WithExit(ExitConfig, errors.New(f.Mistakes.Text(name)))
	}
	if f.Kind != kind {
		return nil, WithExit(ExitConfig, fmt.Errorf("%s is a %s file, want a %s file", name, f.Kind, kind))
	}
	if f.Shared() && env.selectedMember() == "" {
		return nil, Usagef("--node is missing: %s is shared by the members %s", name, strings.Join(memberIDs(f), ", "))
	}
	env.PrintWarnings(f)
	return f, nil
}

// ExampleConfigs parses the embedded example config files.
func (env *Env) ExampleConfigs() (nodeFile, venueFile *config.File, err error) {
	nodeFile = config.Read("node.example.yaml", env.Assets.ExampleNode, nil)
	venueFile = config.Read("venue.example.yaml", env.Assets.ExampleVenue, nil)
	return nodeFile, venueFile, errors.Join(nodeFile.Err(), venueFile.Err())
}

// selectedMember returns --node, or else FAILSHUT_NODE. It is empty if neither is set.
func (env *Env) selectedMember() string { return cmp.Or(env.Member, os.Getenv("FAILSHUT_NODE")) }

// checkMember rejects a selected member that a shared file does not list. The file's own error would
// point at node.id, which a shared file omits.
func (env *Env) checkMember(name string, f *config.File) error {
	id := env.selectedMember()
	if id == "" || f.Node == nil || !f.Shared() || slices.Contains(memberIDs(f), id) {
		return nil
	}
	return WithExit(ExitConfig, fmt.Errorf("--node or FAILSHUT_NODE selects the unknown node %q, want one of cluster.peers in %s: %s",
		id, name, strings.Join(memberIDs(f), ", ")))
}

func memberIDs(f *config.File) (ids []string) {
	for _, p := range f.Node.Cluster.Peers {
		ids = append(ids, p.ID)
	}
	return ids
}

// ReadLocalMembers is like ReadConfig, but reads a shared file once for each member that has its
// certificate on this machine, unless a member is selected. It returns at least one File.
func (env *Env) ReadLocalMembers(name string) (local []*config.File, err error) {
	first, err := env.ReadConfig(name)
	if err != nil || !first.Shared() || env.selectedMember() != "" || len(first.Mistakes) > 0 {
		return []*config.File{first}, err
	}
	for _, id := range memberIDs(first) {
		f, err := env.ReadMember(name, id)
		if err != nil {
			return nil, err
		}
		if _, err := os.Stat(beside(name, f.Node.Cluster.TLS.Cert)); err == nil || len(f.Mistakes) > 0 {
			local = append(local, f)
		}
	}
	if len(local) == 0 {
		local = append(local, first)
	}
	return local, nil
}
