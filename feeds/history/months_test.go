package history

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

func dateOf(text string) string {
	s, err := (&timeFormat{mark: '.'}).parse([]byte(text))
	if err != nil {
		return err.Error()
	}
	return time.Unix(0, s.wall).UTC().Format(time.DateOnly)
}

func TestAbbreviatedMonthsOfEachLanguage(t *testing.T) {
	for _, list := range []string{
		"jan. fev. mar. abr. mai. jun. jul. ago. set. out. nov. dez.",
		"ene feb mar abr may jun jul ago sept oct nov dic",
		"Gen Feb Mar Apr Mag Giu Lug Ago Set Ott Nov Dic",
		"janv. févr. mars avr. mai juin juil. août sept. oct. nov. déc.",
		"JANV FÉVR MARS AVRIL MAI JUIN JUILL AOUT SEPT OCT NOV DEC",
		"Jän Feb Mrz Apr Mai Juni Juli Aug Sept Okt Nov Dez",
		"sty lut mar kwi maj cze lip sie wrz paź lis gru",
		"一月 二月 三月 四月 五月 六月 七月 八月 九月 十月 十一月 十二月",
	} {
		for i, name := range strings.Fields(list) {
			for text, day := range map[string]int{name + " 2021": 1, "12 " + name + " 2021": 12, name + " 12, 2021": 12} {
				if got, want := dateOf(text), fmt.Sprintf("2021-%02d-%02d", i+1, day); got != want {
					t.Errorf("%s: got %s, want %s", text, got, want)
				}
			}
		}
	}
}

func TestDatesWithMonthNames(t *testing.T) {
	for text, want := range map[string]string{
		"12 de enero de 2024":     "2024-01-12",
		"março de 2024":           "2024-03-01",
		"1er août 2021":           "2021-08-01",
		"12. März 2024 09:30":     "2024-03-12",
		"12-déc-23":               "2023-12-12",
		"5 października 2022":     "2022-10-05",
		"Tháng 8 2021":            "2021-08-01",
		"12 thg 1, 2024":          "2024-01-12",
		"12 tháng 11 năm 2024":    "2024-11-12",
		"2021年8月":                 "2021-08-01",
		"2021년 8월":                "2021-08-01",
		"Aou\u0302t 2021":         "2021-08-01",
		"Déc\u00a02021":           "2021-12-01",
		"5\u00a0mai\u202f2021":    "2021-05-05",
		"2021-05-05\u00a009:30":   "2021-05-05",
		"jui 2021":                errTime.Error(), // juin or juillet
		"ju 2021":                 errTime.Error(),
		"Tháng 13 2021":           errTime.Error(),
		"30 février 2024":         errTime.Error(),
		"mar. 12 janv. 2024":      errTime.Error(), // a Tuesday, not March
		"Marché 2024":             errTime.Error(),
		"12 de enero de 2024 de ": errTime.Error(),
	} {
		if got := dateOf(text); got != want {
			t.Errorf("%q: got %s, want %s", text, got, want)
		}
	}
}

func TestNoAbbreviationContradictsEnglish(t *testing.T) {
	for name, month := range monthsByName {
		if english := nameIndex(monthNames, []byte(name)); english != 0 && english != month {
			t.Errorf("%s is month %d, but %d in English", name, month, english)
		}
		if nameIndex(dayNames, []byte(name)) != 0 {
			t.Errorf("%s is also an English weekday", name)
		}
	}
}

func FuzzDate(f *testing.F) {
	for _, s := range []string{"Août 2021", "Ao\xfbt 2021", "12 de ene. de 2024", "Tháng 8 2021", "1er mai 24", "十二月 2021"} {
		f.Add([]byte(s))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		var d date
		if _, ok := d.split(b); !ok {
			return
		}
		if at, err := d.resolve("dmy"); err == nil && (at < earliest || at >= latest || at%day != 0) {
			t.Errorf("%q is the time %d, want a midnight in the supported years", b, at)
		}
	})
}
