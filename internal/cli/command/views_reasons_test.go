package command

import (
	"encoding/json"
	"strconv"
	"strings"
	"testing"
)

func TestVenueTextStaysText(t *testing.T) {
	const hostile = "no\x1b[2J\r\nalerts\tnone firing\u202e\u009b\" <b>%s</b>"
	text, err := json.Marshal(hostile)
	if err != nil {
		t.Fatal(err)
	}
	conditions := `"conditions":[{"node":"n1","account":"A1","code":"BANNED",` +
		`"since":"1970-01-01T12:00:00Z","until":"1970-01-01T13:00:00Z","text":` + string(text) + `}]`
	status := `{"schema":"failshut.status/1","firing":[],"gate":{"mode":"OPEN",` + conditions + `},` + conditions + `}`
	firm := `{"schema":"failshut.firm/1",` + conditions + `}`
	summary, _ := StatusSummary([]byte(status), []byte(firm))
	views := map[string]string{"status": string(summary)}
	for name, body := range map[string]string{
		"status --verbose": status, "account list": firm, "gate": `{"schema":"failshut.gate/1","mode":"OPEN",` + conditions + `}`,
	} {
		var out strings.Builder
		if err := printResult(&out, "table", json.RawMessage(body)); err != nil {
			t.Fatal(err)
		}
		views[name] = out.String()
	}
	for name, view := range views {
		for _, want := range []string{
			"account A1 on n1: BANNED since 12:00:00.000, until 13:00:00.000\n",
			"last error: " + strconv.Quote(hostile) + "\n", "venue-access.md#ban\n",
		} {
			if strings.Count(view, want) != 1 {
				t.Errorf("%s: want %q once in:\n%s", name, want, view)
			}
		}
		if strings.ContainsAny(view, "\x1b\r\t\u202e\u009b") || strings.Count(view, "<b>") != 1 || strings.Contains(view, "none firing\n") {
			t.Errorf("%s shows the venue's text unquoted, or says that all is well:\n%q", name, view)
		}
	}
}

func TestStatusExplainsACodeOnce(t *testing.T) {
	const refused = `"conditions":[{"node":"n1","account":"A1","code":"KEY_REFUSED","since":"1970-01-01T12:00:00Z"}]`
	status := `{"gate":{"mode":"CANCEL_ONLY","why":[{"code":"KEY_REFUSED","scope":"A1/*/*"}]},` + refused +
		`,"accounts":[{"account":"A1","session":"open","position_check":"verified","unknown_orders":0}]}`
	firm := `{"schema":"failshut.firm/1","accounts":[{"account":"A1","owner":"n1","state":"restricted","reason":"KEY_REFUSED"}],` + refused + `}`
	text, _ := StatusSummary([]byte(status), []byte(firm))
	got := strings.Join(strings.Fields(string(text)), " ")
	if strings.Count(got, "runbook:") != 1 || strings.Contains(got, "last error") || !strings.Contains(got, "sessions 0 of 1 open") {
		t.Errorf("want one runbook, no error text and no healthy session in:\n%s", text)
	}
}
