package cli

import (
	"encoding/json"
	"os"
	"reflect"
	"regexp"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
	"testing"

	"github.com/failshut/failshut/internal/cli/scaffold"
)

func TestVersionNamesReleaseAndCommit(t *testing.T) {
	const (
		hash        = "0123456789abcdef0123456789abcdef01234567"
		other       = "fedcba9876543210fedcba9876543210fedcba98"
		notReplaced = "$Format:%H$"
	)
	ours := debug.Module{Path: scaffold.Module, Version: "(devel)"}
	installed := debug.Module{Path: scaffold.Module, Version: "v0.0.0-20260105143000-0123456789ab"}
	users := debug.Module{Path: "example.com/my", Version: "v1.2.3"}
	changed := []debug.BuildSetting{{Key: "vcs.revision", Value: hash}, {Key: "vcs.modified", Value: "true"}}
	for _, c := range []struct {
		name             string
		main             debug.Module
		settings         []debug.BuildSetting
		linked, archived string
		want             string
	}{
		{"make build", ours, nil, hash, notReplaced, " commit 0123456"},
		{"make build with changes", ours, nil, hash + "+dirty", notReplaced, " commit 0123456+dirty"},
		{"go build", ours, changed, "", notReplaced, " commit 0123456+dirty"},
		{"go build without VCS data", ours, nil, "", notReplaced, ""},
		{"go install", installed, nil, "", notReplaced, " commit 0123456"},
		{"source archive", ours, nil, "", other, " commit fedcba9"},
		{"no build information", debug.Module{}, nil, "", notReplaced, ""},
		{"user's module", users, changed, "", other, " in example.com/my v1.2.3 commit 0123456+dirty"},
		{"user's module without VCS data", users, nil, "", other, " in example.com/my v1.2.3"},
	} {
		v := versionOf(&debug.BuildInfo{Main: c.main, Settings: c.settings}, c.linked, c.archived)
		want := "failshut " + release + c.want + " " + runtime.Version() + " "
		if got := v.line(c.main.Path); !strings.HasPrefix(got, want) {
			t.Errorf("%s: got %q, want the prefix %q", c.name, got, want)
		}
	}
}

func TestVersionKeepsReleasedJSONFields(t *testing.T) {
	info := &debug.BuildInfo{Main: debug.Module{Path: "example.com/my", Version: "v1.2.3"}}
	text, err := json.Marshal(versionOf(info, "", ""))
	if err != nil {
		t.Fatal(err)
	}
	want := `{"schema":"failshut.version/1","release":"` + release + `","version":"v1.2.3","commit":null,"dirty":false,`
	if !strings.HasPrefix(string(text), want) {
		t.Errorf("got %s, want the prefix %s", text, want)
	}
}

// The linker ignores -X for a variable that does not exist.
func TestBuildFilesSetTheLinkedCommit(t *testing.T) {
	flag := "-X " + reflect.TypeFor[versionOutput]().PkgPath() + ".linkedCommit="
	for _, name := range []string{"../../Makefile", "../../.goreleaser.yaml"} {
		if text, err := os.ReadFile(name); err != nil || !strings.Contains(string(text), flag) {
			t.Errorf("%s does not contain %q; error: %v", name, flag, err)
		}
	}
	previous := linkedCommit
	t.Cleanup(func() { linkedCommit = previous })
	linkedCommit = "0123456789abcdef0123456789abcdef01234567"
	want := "failshut " + release + " commit 0123456 "
	if code, got := runForText("version"); code != 0 || !strings.HasPrefix(got, want) {
		t.Errorf("exit status %d with %q, want the prefix %q", code, got, want)
	}
}

// A build with unreleased changes must not have the number of a release.
func TestReleaseMatchesChangelog(t *testing.T) {
	text, err := os.ReadFile("../../CHANGELOG.md")
	if err != nil {
		t.Fatal(err)
	}
	var headings []string
	for _, m := range regexp.MustCompile(`(?m)^## (.+)$`).FindAllStringSubmatch(string(text), -1) {
		headings = append(headings, m[1])
	}
	next, dev := strings.CutSuffix(release, "-dev")
	switch {
	case len(headings) == 0:
		t.Fatal("the changelog has no releases")
	case headings[0] != "Unreleased" && release != headings[0]:
		t.Errorf("release is %s, but the changelog begins with %s", release, headings[0])
	case headings[0] == "Unreleased" && (!dev || slices.Contains(headings, next)):
		t.Errorf("release is %s, but the changelog has unreleased changes; want the next release and -dev", release)
	}
}
