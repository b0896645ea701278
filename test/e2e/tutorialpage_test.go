package e2e_test

import (
	"os"
	"regexp"
	"slices"
	"strings"
)

var (
	// fileCaption matches the end of the text before a block that the reader is to save.
	fileCaption = regexp.MustCompile("[Ss]ave\\s[^`]*`([^`]+)`:\\s*$")

	// tableRule matches a run of characters whose length depends on the width of a column.
	tableRule = regexp.MustCompile(`[-─=]{3,}`)
)

// followTutorial follows a page of docs/tutorials, and checks the output that it shows.
//
//   - Each line of an sh block is a command; see enter. A backslash continues it on the next line.
//   - A block after "save ... `NAME`:" is written to that file, and a diff block is applied.
//   - Each line of a text block must appear in the output of the last command. So must each line of a console
//     block, except that its numbers and IDs may differ. In both, "..." stands for any text.
//   - A command whose comment says "repeat until" runs again until its output has those lines.
//   - A block in another language, such as bash or mermaid, is ignored.
//
// It calls checks[heading] after each second-level section, and fails if a check or hook was never called.
func (s *guideShell) followTutorial(page string, checks map[string]func()) {
	var checked []string
	for section := range strings.SplitSeq(readText(s.t, page), "\n## ") {
		s.section, _, _ = strings.Cut(section, "\n")
		s.followSteps(section)
		if check := checks[s.section]; check != nil {
			check()
			checked = append(checked, s.section)
		}
	}
	if len(checked) != len(checks) {
		s.t.Errorf("%s lacks sections that the test checks: it has only %q", page, checked)
	}
	for _, hooks := range []map[string]func(){s.before, s.after} {
		for prefix := range hooks {
			if !s.entered[prefix] {
				s.t.Errorf("%s lacks the command %q", page, prefix)
			}
		}
	}
}

func (s *guideShell) followSteps(section string) {
	var command string
	for _, at := range codeBlock.FindAllStringSubmatchIndex(section, -1) {
		language, body := section[at[2]:at[3]], section[at[4]:at[5]]
		switch file := fileCaption.FindStringSubmatch(section[:at[0]]); {
		case file != nil:
			s.check(os.WriteFile(s.path(file[1]), []byte(s.ports.Replace(body)), 0o600))
			s.callHooks(s.after, "save "+file[1])
		case language == "diff":
			s.patch(s.ports.Replace(body))
		case language == "sh":
			for line := range strings.Lines(strings.ReplaceAll(body, "\\\n", "")) {
				command = strings.TrimSpace(line)
				s.enter(command)
			}
		case language == "text":
			s.expectOutput(command, body, strings.Clone)
		case language == "console":
			s.expectOutput(command, body, maskFigures)
		}
	}
}

func maskFigures(text string) string {
	return figure.ReplaceAllString(tableRule.ReplaceAllString(text, "---"), "#")
}

func (s *guideShell) expectOutput(command, want string, mask func(string) string) {
	s.await(command, func() (bool, any) {
		missing := missingLines(s.output, s.ports.Replace(want), mask)
		if len(missing) == 0 {
			return true, nil
		}
		report := "the output lacks\n" + strings.Join(missing, "") + "It is\n" + s.output
		if !strings.Contains(command, "repeat until") {
			s.t.Fatalf("%s: %s", command, report)
		}
		s.output = s.run(s.ports.Replace(command))
		return false, report
	})
}

// missingLines returns the lines of want that output lacks. It ignores the amount of space between words.
func missingLines(output, want string, mask func(string) string) (missing []string) {
	normalise := func(line string) string {
		return strings.Join(strings.Fields(mask(strings.ReplaceAll(line, "...", "…"))), " ")
	}
	lines := strings.Split(output, "\n")
	for line := range strings.Lines(want) {
		pattern := regexp.MustCompile("^" + strings.ReplaceAll(regexp.QuoteMeta(normalise(line)), "…", ".*") + "$")
		if !slices.ContainsFunc(lines, func(got string) bool { return pattern.MatchString(normalise(got)) }) {
			missing = append(missing, line)
		}
	}
	return missing
}
