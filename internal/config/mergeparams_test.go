package config_test

import (
	"reflect"
	"testing"
	"time"

	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/market"
)

func TestMergeParamsOverridesKeysAndKeepsValuesExact(t *testing.T) {
	type params struct {
		StopLoss market.Price
		Qty      market.Qty
		Wait     time.Duration
		Note     string
		Names    []string
		Band     struct{ Low, High int }
	}
	base := "stop_loss: 1\nqty: 1234567890.123456789\nwait: 5m\nnote: a, b\nnames:\n  - x\n  - '12'\nband:\n  low: 1\n  high: 2\n"
	text := config.MergeParams(&params{}, config.RawParams(base), config.Raw{}, config.RawParams("stoploss: 2.5"))
	want := params{2_500_000_000, 1234567890_123456789, 5 * time.Minute, "a, b", []string{"x", "12"}, struct{ Low, High int }{1, 2}}
	var got params
	if err := config.ReadParams(text, &got); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("%s gives %+v, %v; want %+v", text, got, err, want)
	}
}
