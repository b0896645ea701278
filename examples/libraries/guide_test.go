package libraries_test

import (
	"os"
	"regexp"
	"strings"
	"testing"
)

func TestGuideCodeMatchesExamples(t *testing.T) {
	read := func(name string) string {
		text, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		return strings.ReplaceAll(string(text), "\t", "")
	}
	source := read("example_test.go")
	blocks := regexp.MustCompile("(?s)```go(\n.*?)```").FindAllStringSubmatch(read("../../docs/guides/libraries.md"), -1)
	if want := strings.Count(source, "\nfunc Example"); len(blocks) < want {
		t.Fatalf("the guide has %d Go blocks, want at least %d", len(blocks), want)
	}
	for _, block := range blocks {
		if !strings.Contains(source, block[1]) {
			t.Errorf("this block of the guide is not in example_test.go:%s", block[1])
		}
	}
}
