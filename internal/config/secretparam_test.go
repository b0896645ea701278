package config

import (
	"strings"
	"testing"

	"github.com/failshut/failshut/secret"
)

type withCredential struct{}

func (withCredential) Names() []string   { return []string{"any"} }
func (withCredential) Params(string) any { return &struct{ Login secret.Secret }{} }

func TestSecretParameterIsNeverPrinted(t *testing.T) {
	const credential = "hunter2"
	t.Setenv("MODEL_LOGIN", credential)
	read := func(value string) *File {
		text := strings.Replace(shortFile, "{use: any}", "{use: any, params: {login: "+value+"}}", 1)
		return Read("node.yaml", []byte(text), withCredential{})
	}
	_, shown := read(`"env:MODEL_LOGIN"`).Effective(withCredential{})
	if strings.Contains(shown, credential) || !strings.Contains(shown, "env:MODEL_LOGIN") {
		t.Errorf("want only the reference in:\n%s", shown)
	}
	if err := read(credential).Err(); err == nil || strings.Contains(err.Error(), credential) {
		t.Errorf("a pasted credential gives %v, want an error without it", err)
	}
}
