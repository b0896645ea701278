package config

import (
	"strings"
	"testing"
)

func TestExcerptOmitsMisplacedCredential(t *testing.T) {
	for line, quoted := range map[string]bool{
		"api_key: hunter2":                            false,
		"secret_key: 'hunter2'":                       false,
		`options: {api_key: "hunter2, key_id: "x:y"}`: false, // a syntax error
		`api_key: "env:hunter2"`:                      true,
		"kye: hunter2":                                true,
	} {
		err := readWithAdapters(t, "node: {data: d}\nvenues:\n  - name: X\n    kind: broker\n    "+line+"\n").Err()
		if err == nil || strings.Contains(err.Error(), "hunter2") != quoted {
			t.Errorf("%s: got %v, want an error with quoted = %t", line, err, quoted)
		}
	}
}
