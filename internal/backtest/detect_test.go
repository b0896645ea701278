package backtest

import (
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestPlainTextShortcutChangesNoDetection(t *testing.T) {
	const row = "2024-01-02,1,2,1,2,100\n"
	parts := []string{
		"Date,Open,High,Low,Close,Volume\n", row, strings.Repeat(row, examinedLines-1), strings.Repeat(row, 1000), "\n", "\ufeff",
		strings.Repeat("\n", 20_000), "1704153600000000 ", `{"e":"depthUpdate"}` + "\n", "\x00\x0cS\x00\x00\x00\x00\x00\x00\x00\x00\x00\x01O",
		"\xd4\xc3\xb2\xa1", "\n\r\r\n", "\x1f\x8b", "BZh9", "#failshut-feed-log/9\n",
	}
	r, formats := rand.New(rand.NewPCG(1, 2)), orBuiltin(nil)
	path, head := filepath.Join(t.TempDir(), "data"), make([]byte, plainTextBytes)
	plain := 0
	for range 200 {
		var content []byte
		for range 1 + r.IntN(4) {
			content = append(content, parts[r.IntN(len(parts))]...)
		}
		if err := os.WriteFile(path, content, 0o600); err != nil {
			t.Fatal(err)
		}
		if !isPlainText(path, head) {
			continue
		}
		plain++
		if format, err := detectFile(t.Context(), formats, path, nil); format != "" || err != nil {
			t.Fatalf("plain text %.200q is detected as %q, %v", content, format, err)
		}
	}
	if plain < 20 {
		t.Errorf("%d files are plain text, want at least 20", plain)
	}
}
