package cli

import (
	"fmt"
	"io"
	"os"
	"regexp"
	"strings"
	"testing"
)

var flagName = regexp.MustCompile(`--[a-z][a-z-]*`)

// TestCommandsAreDocumented holds docs/cli.md against the command tree: each command that does something has a heading
// of its own, and each of its flags stands in the section under it.
func TestCommandsAreDocumented(t *testing.T) {
	page, err := os.ReadFile("../../docs/cli.md")
	if err != nil {
		t.Fatal(err)
	}
	sections := sectionsOf(string(page))
	c := &cli{stdout: io.Discard, stderr: io.Discard}
	root := c.root()
	for _, cmd := range all(root) {
		name := cmd.CommandPath()
		switch {
		case cmd == root:
			name = "For every command"
		case cmd.HasSubCommands() && cmd.Use == cmd.Name(): // it has no answer of its own
			continue
		}
		section, ok := sections[name]
		if !ok {
			t.Errorf("docs/cli.md has no heading %q", name)
			continue
		}
		delete(sections, name)
		for _, flag := range flagName.FindAllString(cmd.LocalFlags().FlagUsages(), -1) {
			if !strings.Contains(section, "`"+flag+"`") {
				t.Errorf("docs/cli.md: the section %q does not name %s", name, flag)
			}
		}
	}
	for name := range sections {
		if strings.HasPrefix(name, root.Name()+" ") {
			t.Errorf("docs/cli.md describes %q, which is no command", name)
		}
	}
}

// sectionsOf gives the text under each heading, up to the next one.
func sectionsOf(page string) map[string]string {
	out := map[string]string{}
	name := ""
	for line := range strings.Lines(page) {
		if strings.HasPrefix(line, "#") {
			name = strings.TrimSpace(strings.TrimLeft(line, "#"))
			continue
		}
		out[name] += line
	}
	return out
}

// TestContractsAreDocumented wants every exit code with its word, and every schema with its number, in docs/cli.md.
func TestContractsAreDocumented(t *testing.T) {
	page, err := os.ReadFile("../../docs/cli.md")
	if err != nil {
		t.Fatal(err)
	}
	for code, word := range codeNames {
		if row := fmt.Sprintf("| %d | `%s` |", code, word); !strings.Contains(string(page), row) {
			t.Errorf("docs/cli.md has no row that begins %q", row)
		}
	}
	for name, number := range schemas {
		if schema := fmt.Sprintf("%s/%d", name, number); !strings.Contains(string(page), schema) {
			t.Errorf("docs/cli.md does not name the schema %s", schema)
		}
	}
}
