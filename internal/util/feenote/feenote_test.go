package feenote_test

import (
	"fmt"
	"testing"

	"github.com/failshut/failshut/internal/util/feenote"
	"github.com/failshut/failshut/market"
)

func TestAddWritesTheStoredSyntax(t *testing.T) {
	amount, _ := market.NotionalOf(375, 6)
	if got, want := feenote.Add("partial fill", amount, "BNB"), `fee=0.000375 asset="BNB" partial fill`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestFindAcceptsOnlyAWholeNote(t *testing.T) {
	for text, want := range map[string]string{
		`fee=0.000375 asset="BNB"`:         "0.000375 BNB",
		`fee=-2 asset="a \"b\"" a "quote"`: `-2 a "b"`,
		``:                                 "0 ",
		`fee=2`:                            "0 ",
		`fee=high asset="BNB"`:             "0 ",
		`fee=2 asset="BN`:                  "0 ",
		`no fee=2 asset="BNB"`:             "0 ",
	} {
		if amount, asset := feenote.Find(text); fmt.Sprint(amount, " ", asset) != want {
			t.Errorf("%s: got %s %q, want %s", text, amount, asset, want)
		}
	}
}
