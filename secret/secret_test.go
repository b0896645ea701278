package secret_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/failshut/failshut/secret"
)

const text = "hunter2"

func TestRead(t *testing.T) {
	dir := t.TempDir()
	for name, content := range map[string]string{
		"key": text + "\r\n", "bom": "\ufeff" + text + "\r\n", "empty": "\n", "large": strings.Repeat("x", 64<<10+1),
		"utf16": "\xff\xfe" + strings.Join(strings.Split(text+"\r\n", ""), "\x00") + "\x00",
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	t.Setenv("SECRET_TEST_KEY", text)
	for ref, want := range map[string]string{
		"file:key": text, "file:bom": text, "file:utf16": text, "env:SECRET_TEST_KEY": text,
		"file:empty": "", "file:large": "", "file:missing": "", "file:.": "", "env:SECRET_TEST_UNSET": "",
	} {
		var s secret.Secret
		if err := s.UnmarshalText([]byte(ref)); err != nil {
			t.Fatal(err)
		}
		s.Resolve(dir)
		if v, err := s.Read(); v.Reveal() != want || (err == nil) != (want != "") {
			t.Errorf("%s: Read() = %q, %v, want %q", ref, v.Reveal(), err, want)
		}
	}
}

func TestCredentialInPlaceOfVariableNameIsRejected(t *testing.T) {
	for name, valid := range map[string]bool{
		"PKEXAMPLE0KEY0ID0000": false, strings.Repeat("aB3x", 16): false,
		"KEY2": true, "BINANCE_TESTNET_API_KEY_2": true, "BINANCETESTNETAPIKEY": true,
	} {
		err := new(secret.Secret).UnmarshalText([]byte("env:" + name))
		if (err == nil) != valid || strings.Contains(fmt.Sprint(err), name) {
			t.Errorf("env:%s: error = %v, want valid = %t and no name in the error", name, err, valid)
		}
	}
}

func TestValueIsNeverPrinted(t *testing.T) {
	v := secret.New(text)
	holder := struct{ Exported, hidden secret.Value }{v, v}
	var out bytes.Buffer
	fmt.Fprintf(&out, "%v %s %q %#v %v %+v %#v", v, v, v, v, holder, holder, &holder)
	slog.New(slog.NewTextHandler(&out, nil)).Info("", "v", v, "holder", holder)
	slog.New(slog.NewJSONHandler(&out, nil)).Info("", "v", v, "holder", holder)
	if err := json.NewEncoder(&out).Encode(holder); err != nil {
		t.Fatal(err)
	}
	fmt.Fprint(&out, v.Redact("bad key "+text), new(secret.Secret).UnmarshalText([]byte(text)))
	if strings.Contains(out.String(), text) {
		t.Errorf("output contains the secret: %s", &out)
	}
}

func FuzzReference(f *testing.F) {
	f.Add("file:a")
	f.Add("env:")
	f.Fuzz(func(t *testing.T, ref string) {
		var s secret.Secret
		if s.UnmarshalText([]byte(ref)) == nil && (s.String() != ref || s.Validate() != nil) {
			t.Errorf("%q was parsed as %#v", ref, s)
		}
	})
}
