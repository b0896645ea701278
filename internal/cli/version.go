package cli

import (
	"runtime"
	"runtime/debug"
	"strconv"

	"github.com/spf13/cobra"
)

// schemas holds the JSON schema versions that the version command reports. Renaming or changing a
// field requires a new version.
var schemas = map[string]int{
	"failshut.error": 1, "failshut.version": 1, "failshut.config.check": 1, "failshut.feed.verify": 1,
	"failshut.demo": 1, "failshut.run": 1, "failshut.cluster.init": 1, "failshut.cluster.recover": 1, "failshut.replay": 1, "failshut.bench": 1, "failshut.status": 1, "failshut.trip": 1,
	"failshut.reset": 1, "failshut.gate": 1, "failshut.gate.replay": 1, "failshut.tree": 1, "failshut.tree.dump": 1,
	"failshut.trace": 1, "failshut.tree.replay": 1, "failshut.orders": 1, "failshut.positions": 1, "failshut.new.strategy": 1,
	"failshut.positions.adjust": 1, "failshut.session.reset": 1, "failshut.drill": 1, "failshut.drill.list": 1, "failshut.feed.retry": 1,
}

type versionOutput struct {
	Schema         string            `json:"schema"`
	Version        string            `json:"version"`
	Commit         *string           `json:"commit"`
	Dirty          bool              `json:"dirty"`
	Go             string            `json:"go"`
	OS             string            `json:"os"`
	Arch           string            `json:"arch"`
	Schemas        map[string]int    `json:"schemas"`
	CommandVersion int               `json:"command_version"`
	Modules        map[string]string `json:"modules"`
}

func (c *cli) versionCommand() *cobra.Command {
	return &cobra.Command{
		Use:     "version",
		Short:   "Show version and build information",
		Example: "  failshut version\n  failshut version --output json",
		Args:    cobra.NoArgs,
		RunE: func(*cobra.Command, []string) error {
			return printResult(c.stdout, c.output, versionOf(debug.ReadBuildInfo()))
		},
	}
}

func versionOf(info *debug.BuildInfo, ok bool) versionOutput {
	a := versionOutput{
		Schema: "failshut.version/1", Version: "(devel)", Go: runtime.Version(), OS: runtime.GOOS, Arch: runtime.GOARCH,
		Schemas: schemas, CommandVersion: commandVersion, Modules: map[string]string{},
	}
	if !ok {
		return a
	}
	if info.Main.Version != "" {
		a.Version = info.Main.Version
	}
	for _, s := range info.Settings {
		switch s.Key {
		case "vcs.revision":
			a.Commit = &s.Value
		case "vcs.modified":
			a.Dirty, _ = strconv.ParseBool(s.Value)
		}
	}
	for _, m := range info.Deps {
		a.Modules[m.Path] = m.Version
	}
	return a
}

// commandVersion is the newest version of Raft log commands that this binary can apply.
const commandVersion = 1
