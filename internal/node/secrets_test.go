package node_test

import (
	"bytes"
	"io"
	"io/fs"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/failshut/failshut/internal/ops/control"
	"github.com/failshut/failshut/internal/ops/daemon"
	"github.com/failshut/failshut/internal/testing/tier"
)

// heap keeps what is written, from any goroutine.
type heap struct {
	mu sync.Mutex
	b  bytes.Buffer
}

// Write keeps p.
func (h *heap) Write(p []byte) (int, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.b.Write(p)
}

func (h *heap) String() string {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.b.String()
}

// TestSecretsAreNeverLoggedReturnedOrStored shows a token that is good, and others that are not, in
// each way there is, and then looks for them in the log, in every answer, and in every file of the
// node. Who asks without a right to it is refused, and the log says so.
func TestSecretsAreNeverLoggedReturnedOrStored(t *testing.T) {
	tier.Long(t)
	said, data := &heap{}, ""
	h := open(t, shipped(), func(c *daemon.DemoConfig) {
		c.Log, data = slog.New(slog.NewTextHandler(said, &slog.HandlerOptions{Level: slog.LevelDebug})), c.Dir
	})
	h.trades()
	const wrong, asked = "canary-of-nobody", "canary-in-a-query"
	answers := &heap{}
	ask := func(method, path, token, body string) int {
		t.Helper()
		r, err := http.NewRequestWithContext(t.Context(), method, "http://"+h.Admin()+path, strings.NewReader(body))
		if err != nil {
			t.Fatal(err)
		}
		r.Header.Set("Idempotency-Key", control.NewKey())
		r.Header.Set("Content-Type", "application/json")
		if token != "" {
			r.Header.Set("Authorization", "Bearer "+token)
		}
		resp, err := http.DefaultClient.Do(r)
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = resp.Body.Close() }()
		if _, err := io.Copy(answers, resp.Body); err != nil {
			t.Fatal(err)
		}
		return resp.StatusCode
	}
	reset := `{"scope":"A1/*/*","reason":"a test"}`
	for _, c := range []struct {
		method, path, token, body string
		want                      int
	}{
		{http.MethodGet, "/api/v1/status", secondPerson, "", http.StatusOK}, // so that it was in use
		{http.MethodGet, "/api/v1/limits", secondPerson, "", http.StatusOK},
		{http.MethodGet, "/api/v1/status", wrong, "", http.StatusUnauthorized},
		{http.MethodGet, "/api/v1/status?token=" + asked, "", "", http.StatusUnauthorized},
		{http.MethodPost, "/api/v1/resets", secondPerson, reset, http.StatusConflict}, // there is nothing to reset
		{http.MethodPost, "/api/v1/resets", wrong, reset, http.StatusUnauthorized},
		{http.MethodPost, "/api/v1/resets", "", reset, http.StatusForbidden}, // a viewer
	} {
		if got := ask(c.method, c.path, c.token, c.body); got != c.want {
			t.Errorf("%s %s with token %q: %d, want %d", c.method, c.path, c.token, got, c.want)
		}
	}
	h.end()
	files := 0
	places := map[string]string{"the log": said.String(), "an answer": answers.String()}
	if err := filepath.WalkDir(data, func(path string, d fs.DirEntry, err error) error {
		if err != nil || !d.Type().IsRegular() {
			return err
		}
		b, err := os.ReadFile(path)
		places[path] = string(b)
		files++
		return err
	}); err != nil {
		t.Fatal(err)
	}
	for where, text := range places {
		for _, secret := range []string{secondPerson, wrong, asked} {
			if strings.Contains(text, secret) {
				t.Errorf("%s holds %q", where, secret)
			}
		}
	}
	if !strings.Contains(said.String(), "bob") || strings.Count(said.String(), "event=audit") < 3 || files == 0 || !strings.Contains(answers.String(), "limits") {
		t.Errorf("nothing was looked at: %d files, %d bytes of log, %d of answers", files, len(said.String()), len(answers.String()))
	}
}
