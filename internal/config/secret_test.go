package config

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestSecretRead(t *testing.T) {
	dir := t.TempDir()
	if _, err := (Secret{ref: "file:."}).Read(dir); err == nil || !strings.Contains(err.Error(), "not a regular file") {
		t.Errorf("reading a directory: %v", err)
	}
	for content, want := range map[string]string{
		"hunter2": "hunter2", "\ufeffhunter 2\r\n": "hunter 2", "hunter2 \n \n": "hunter2",
		"": "", "hunter\xe9": "", "hunter\n2": "", "hunter\x012": "", strings.Repeat("hunter", 1000): "",
	} {
		t.Setenv("FAILSHUT_TEST_SECRET", content)
		if err := os.WriteFile(filepath.Join(dir, "secret"), []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		for _, ref := range []string{"file:secret", "env:FAILSHUT_TEST_SECRET"} {
			got, err := Secret{ref: ref}.Read(dir)
			if got != want || (err != nil) != (want == "") || err != nil && strings.Contains(err.Error(), "hunter") {
				t.Errorf("%s holding %.20q: got %q, %v; want %q", ref, content, got, err, want)
			}
		}
	}
}
