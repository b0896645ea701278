package risk

import (
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
)

// limitsOfText parses rows such as "+/*/* max_gross 100".
func limitsOfText(t testing.TB, rows ...string) (limits []Limit) {
	for _, text := range rows {
		f := strings.Fields(text)
		x, err := ParseLimit(f[0], f[1], f[2])
		if err != nil {
			t.Fatal(err)
		}
		limits = append(limits, x)
	}
	return limits
}

func TestEditsOfTheFileLowerOrWaitForAnOperator(t *testing.T) {
	const each, acme, firm = "+/+/+ max_long_qty 100", "+/+/ACME max_long_qty ", "*/*/+ max_long_qty 100"
	for name, tt := range map[string]struct{ before, now, want []string }{
		"unchanged":             {[]string{each}, []string{each}, nil},
		"a lower row added":     {[]string{each}, []string{each, acme + "10"}, []string{"lower " + acme + "10"}},
		"a higher row added":    {[]string{each}, []string{each, acme + "500"}, []string{"operator " + acme + "500"}},
		"a higher row removed":  {[]string{each, acme + "500"}, []string{each}, []string{"lower " + acme + "100"}},
		"a lower row removed":   {[]string{each, acme + "10"}, []string{each}, []string{"operator " + acme + "100"}},
		"an optional limit set": {nil, []string{"+/+/+ soft_order_qty 5"}, []string{"lower +/+/+ soft_order_qty 5"}},
		"a required limit set":  {nil, []string{each}, []string{"operator " + each}},
		"a firm's row lowered":  {[]string{firm}, []string{"*/*/+ max_long_qty 10"}, []string{"lower */*/+ max_long_qty 10"}},
		"a firm's row added": {
			[]string{firm}, []string{firm, "*/*/ACME max_long_qty 10"}, []string{"operator */*/ACME max_long_qty 10"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			before, l := limitsOfText(t, tt.before...), newLedger()
			l.seed(&seed{limits: before})
			var got []string
			for _, x := range l.editsBetween(tableOf(before), tableOf(limitsOfText(t, tt.now...))) {
				state, _ := l.judge(x)
				word := map[editState]string{editNeedsCommand: "lower", editNeedsOperator: "operator"}[state]
				got = append(got, fmt.Sprint(word, " ", x.Scope, " ", x.Measure, " ", x.Value))
			}
			if !slices.Equal(got, tt.want) {
				t.Errorf("edits = %q, want %q", got, tt.want)
			}
		})
	}
}

// A damaged record that is read as another would lower limits that nobody has edited.
func TestDamagedLimitsRecordIsIgnored(t *testing.T) {
	path := filepath.Join(t.TempDir(), "limits.json")
	limits := limitsOfText(t, "+/*/* max_gross 100.5", "A1/+/ACME max_long_qty 7")
	record := &limitsRecord{limits, []limitEdit{{limits[1], true, 9}}}
	if err := record.write(path); err != nil {
		t.Fatal(err)
	}
	if got := readLimitsRecord(path); !reflect.DeepEqual(got, record) {
		t.Fatalf("read %+v, want %+v", got, record)
	}
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	for _, damaged := range []string{"", string(text[:len(text)/2]), strings.Replace(string(text), "100.5", "900.5", 1)} {
		if err := os.WriteFile(path, []byte(damaged), 0o600); err != nil {
			t.Fatal(err)
		}
		if got := readLimitsRecord(path); got != nil {
			t.Errorf("read %+v from %q, want no record", got, damaged)
		}
	}
}
