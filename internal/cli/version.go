package cli

import (
	"cmp"
	"fmt"
	"regexp"
	"runtime"
	"runtime/debug"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/failshut/failshut/internal/cli/command"
	"github.com/failshut/failshut/internal/cli/scaffold"
	"github.com/failshut/failshut/internal/storage/formats"
	"github.com/failshut/failshut/risk"
)

const release = formats.Release

// archiveCommit is replaced with the commit's hash by `git archive`, as .gitattributes requests.
const archiveCommit = "$Format:%H$"

// linkedCommit is set by the Makefile and .goreleaser.yaml, because Go records no commit under
// -buildvcs=false. It is a hash, followed by "+dirty" if the checkout had uncommitted changes.
var linkedCommit string

var pseudoVersion = regexp.MustCompile(`[-.][0-9]{14}-([0-9a-f]{12})$`)

type versionOutput struct {
	Schema         string            `json:"schema"`
	Release        string            `json:"release"`
	Version        string            `json:"version"` // of the main module, which may be the user's
	Commit         *string           `json:"commit"`
	Dirty          bool              `json:"dirty"`
	Go             string            `json:"go"`
	OS             string            `json:"os"`
	Arch           string            `json:"arch"`
	Schemas        map[string]int    `json:"schemas"`
	CommandVersion int               `json:"command_version"`
	Formats        map[string]int    `json:"formats"`
	Modules        map[string]string `json:"modules"`
}

func versionCommand(env *command.Env) *cobra.Command {
	return &cobra.Command{
		Use:     "version",
		Short:   "Show version and build information",
		Example: "  failshut version\n  failshut version --verbose\n  failshut version --output json",
		Args:    cobra.NoArgs,
		RunE:    func(*cobra.Command, []string) error { return showVersion(env) },
	}
}

func showVersion(env *command.Env) error {
	info, ok := debug.ReadBuildInfo()
	if !ok {
		info = &debug.BuildInfo{}
	}
	v := versionOf(info, linkedCommit, archiveCommit)
	if env.Verbose || env.Output == "json" {
		return env.Print(v)
	}
	return env.Print(command.Preformatted(v.line(info.Main.Path)))
}

// line returns the release, commit and platform as one line. If the main module is the user's, the
// line names it before the commit, because the commit is then the user's too.
func (v versionOutput) line(mainModule string) string {
	var program, commit string
	if mainModule != "" && mainModule != scaffold.Module {
		program = " in " + mainModule + " " + v.Version
	}
	if v.Commit != nil {
		commit = fmt.Sprintf(" commit %.7s", *v.Commit)
		if v.Dirty {
			commit += "+dirty"
		}
	}
	return fmt.Sprintf("failshut %s%s%s %s %s/%s\n", v.Release, program, commit, v.Go, v.OS, v.Arch)
}

// versionOf describes a binary. linked and archived are its linkedCommit and archiveCommit.
func versionOf(info *debug.BuildInfo, linked, archived string) versionOutput {
	v := versionOutput{
		Schema: "failshut.version/1", Release: release, Version: cmp.Or(info.Main.Version, "(devel)"),
		Go: runtime.Version(), OS: runtime.GOOS, Arch: runtime.GOARCH,
		Schemas: formats.Schemas, CommandVersion: risk.CommandVersion, Formats: formats.Stored,
		Modules: map[string]string{},
	}
	if strings.HasPrefix(archived, "$") || info.Main.Path != scaffold.Module {
		archived = "" // it was not replaced, or it is the commit of a dependency
	}
	hash, dirty := strings.CutSuffix(cmp.Or(linked, recordedCommit(info), archived), "+dirty")
	if hash != "" {
		v.Commit = &hash
		v.Dirty = dirty
	}
	for _, m := range info.Deps {
		v.Modules[m.Path] = m.Version
	}
	return v
}

// recordedCommit returns the commit that the go command recorded, in the form of linkedCommit, or
// "". After `go install PACKAGE@COMMIT`, only the module's pseudo-version contains it.
func recordedCommit(info *debug.BuildInfo) string {
	var hash, suffix string
	if m := pseudoVersion.FindStringSubmatch(info.Main.Version); m != nil {
		hash = m[1]
	}
	for _, s := range info.Settings {
		switch s.Key {
		case "vcs.revision":
			hash = s.Value
		case "vcs.modified":
			if dirty, _ := strconv.ParseBool(s.Value); dirty {
				suffix = "+dirty"
			}
		}
	}
	return hash + suffix
}
