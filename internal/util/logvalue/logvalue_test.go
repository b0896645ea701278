package logvalue

import (
	"errors"
	"log/slog"
	"strings"
	"testing"
	"time"
)

type masked struct{ key string }

func (masked) AppendText(b []byte) ([]byte, error) { return append(b, "***"...), nil }

func TestPrintedValueIsLoggedLikeTheOriginal(t *testing.T) {
	logged := func(v any) string {
		var out strings.Builder
		record := slog.NewRecord(time.Time{}, slog.LevelInfo, "m", 0)
		record.AddAttrs(slog.Any("v", v))
		if err := slog.NewMultiHandler(slog.NewTextHandler(&out, nil), slog.NewJSONHandler(&out, nil)).Handle(t.Context(), record); err != nil {
			t.Fatal(err)
		}
		return out.String()
	}
	for _, v := range []any{masked{"key"}, (*time.Time)(nil), errors.New("no quorum"), []int{1, 2}} {
		if got, want := logged(Print(v)), logged(v); got != want {
			t.Errorf("%T: got %s, want %s", v, got, want)
		}
	}
}
