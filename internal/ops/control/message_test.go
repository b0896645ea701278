package control_test

import (
	"context"
	"strings"
	"testing"

	"github.com/failshut/failshut/internal/ops/api"
	"github.com/failshut/failshut/internal/ops/control"
)

func (*node) SendMessage(_ context.Context, r control.MessageRequest) (api.Message, bool, error) {
	return api.Message{Reply: r.Payload()}, true, nil
}

func TestMessageRouteChecksRoleAndBody(t *testing.T) {
	addr, _ := auditedServer(t, t.TempDir())
	for _, c := range []struct {
		token  string
		body   map[string]any
		status int
		want   string
	}{
		{"all-token", map[string]any{"topic": "t", "data": []int{1}}, 200, `"reply":[1]`},
		{"vera-token", map[string]any{"topic": "t"}, 403, "trader or risk"},
		{"all-token", map[string]any{"data": 1}, 400, "no topic"},
		{"all-token", map[string]any{"topic": "t", "data": 1, "text": "1"}, 400, "either data or text"},
		{"all-token", map[string]any{"topic": "t", "text": strings.Repeat("x", 140_000)}, 413, "TOO_LARGE"},
	} {
		if status, body := post(t, addr, c.token, "/api/v1/strategies/s/messages", control.NewKey(), c.body); status != c.status || !strings.Contains(body, c.want) {
			t.Errorf("got %d %s, want %d and %s", status, body, c.status, c.want)
		}
	}
}
