package simulator

import (
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
)

func readScenarioText(t *testing.T, text []byte) (Scenario, error) {
	t.Helper()
	path := filepath.Join(t.TempDir(), "scenario.json")
	if err := os.WriteFile(path, text, 0o600); err != nil {
		t.Fatal(err)
	}
	return ReadScenario(path)
}

func TestScenarioFileKeepsEveryField(t *testing.T) {
	all := pinnedScenarios(t)
	for seed := range uint64(500) {
		s := Generate(seed, nil)
		all[s.String()] = s
	}
	for name, want := range all {
		if got, err := readScenarioText(t, want.Encode()); err != nil || !reflect.DeepEqual(got, want) {
			t.Fatalf("%s is read as\n%s\nwith error %v, from\n%s", name, got, err, want.Encode())
		}
	}
}

func TestScenarioFileRejectsBadInput(t *testing.T) {
	for text, want := range map[string]string{
		`{"Faults": [{"Length": "1s"}]}`:             `Faults: item 1: unknown field "Length"`,
		`{"Programs": [{"Rules": [{"Do": "Buy"}]}]}`: `Do: unknown name "Buy"`,
		`{"Venue": "Alpaca, NYSE"}`:                  `Venue: unknown name "NYSE"`,
		`{"Venue": 1}`:                               "Venue: json: cannot unmarshal number",
		`{"Tail": "3"}`:                              "Tail: time: missing unit",
		`{"Venue": "Alpaca"}`:                        "needs Venue, BarLength and Programs",
		`{} {}`:                                      "after top-level value",
	} {
		if _, err := readScenarioText(t, []byte(text)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got error %v, want %q", text, err, want)
		}
	}
}

func TestScenarioFileMayComeFromWindows(t *testing.T) {
	want := Generate(1, nil)
	text := "\ufeff" + strings.ReplaceAll(string(want.Encode()), "\n", "\r\n")
	if got, err := readScenarioText(t, []byte(text)); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got\n%s\nwith error %v, want\n%s", got, err, want)
	}
}

func TestScenarioFileRejectsAShortProgramWithoutShortSales(t *testing.T) {
	const text = `{"Venue": "Alpaca", "BarLength": "1m", "Programs": [{"Name": "s1", "Direction": "Short"}]}`
	if _, err := readScenarioText(t, []byte(text)); err == nil || !strings.Contains(err.Error(), `s1 is short; set "ShortSales"`) {
		t.Errorf("got error %v", err)
	}
}
