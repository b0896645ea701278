package command

import (
	"encoding/json"
	"os"
	"strings"
	"testing"
)

// Each view gets every response, with all its fields, so a pointer that is not into the response
// panics here.
func FuzzViewsAcceptAnyResponse(f *testing.F) {
	all, err := os.ReadFile("../../ops/api/testdata/responses.txt")
	if err != nil {
		f.Fatal(err)
	}
	for line := range strings.Lines(string(all)) {
		f.Add([]byte(line[strings.Index(line, "{"):]))
	}
	f.Add([]byte(`{"Accounts":[{}],"nodes":[],"nodes":[{}],"orders":[null]}`))
	f.Fuzz(func(t *testing.T, body []byte) {
		firm := strings.Replace(string(body), `{"schema":"s"`, `{"schema":"failshut.firm/1"`, 1)
		summary, _ := StatusSummary(body, []byte(firm))
		texts := []any{summary}
		renderers := []func([]byte) (any, bool){OrderList, OneOrder, TreeTable}
		for _, view := range textViews {
			renderers = append(renderers, view.render)
		}
		for _, render := range renderers {
			text, ok := render(body)
			if ok && !json.Valid(body) {
				t.Errorf("invalid JSON was rendered as %q", text)
			}
			texts = append(texts, text)
		}
		for _, text := range texts {
			if strings.ContainsAny(string(text.(Preformatted)), "\x1b\r") {
				t.Errorf("a view has a control character: %q", text)
			}
		}
	})
}
