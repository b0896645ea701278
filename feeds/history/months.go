package history

import (
	"bytes"
	"strings"
	"unicode"
	"unicode/utf8"
)

// monthLists holds the months of the languages that have names for them, January first. A slash
// separates two forms. Japanese and Korean use numbers with dateUnits, as Chinese mostly does.
var monthLists = []string{
	"janeiro fevereiro março abril maio junho julho agosto setembro outubro novembro dezembro",
	"enero febrero marzo abril mayo junio julio agosto septiembre/setiembre octubre noviembre diciembre",
	"gennaio febbraio marzo aprile maggio giugno luglio agosto settembre ottobre novembre dicembre",
	"janvier février mars avril mai juin juillet août septembre octobre novembre décembre",
	"januar/jänner februar märz/maerz/mrz april mai juni juli august september oktober november dezember",
	"styczeń/stycznia luty/lutego marzec/marca kwiecień/kwietnia maj/maja czerwiec/czerwca lipiec/lipca " +
		"sierpień/sierpnia wrzesień/września październik/października listopad/listopada grudzień/grudnia",
	"一月 二月 三月 四月 五月 六月 七月 八月 九月 十月 十一月 十二月",
}

// minAbbreviation is the fewest letters to which a month's name may be shortened.
const minAbbreviation = 3

// monthsByName maps the result of foldName for each name and abbreviation to its month. That is 0 for
// an abbreviation of two months, such as the French "jui".
var monthsByName = func() map[string]int {
	out := map[string]int{}
	for _, list := range monthLists {
		for i, forms := range strings.Fields(list) {
			for form := range strings.SplitSeq(forms, "/") {
				name := []rune(foldName(form))
				for n := min(minAbbreviation, len(name)); n <= len(name); n++ {
					key := string(name[:n])
					if other, seen := out[key]; seen && other != i+1 {
						out[key] = 0
					} else {
						out[key] = i + 1
					}
				}
			}
		}
	}
	return out
}()

// dateFillers stand between the fields of a date, as in "12 de enero de 2024" and "tháng 1 năm 2024".
var dateFillers = []string{"de ", "năm "}

// leadingMonth reads the month's name at the start of b. month is 0 if there is none.
func leadingMonth(b []byte) (month int, rest []byte) {
	if word, rest := leadingWord(b); len(rest) == 0 || rest[0] < utf8.RuneSelf {
		if month := nameIndex(monthNames, word); month > 0 || len(word) == 0 {
			return month, rest
		}
	}
	word, rest := leadingLetters(b)
	word = foldName(word)
	if word == "thang" || word == "thg" { // Vietnamese for month, which is followed by its number
		month, _, rest = leadingInt(bytes.TrimLeft(rest, " "), 2)
		return month, rest
	}
	return monthsByName[word], rest
}

// leadingLetters is leadingWord for any script.
func leadingLetters(b []byte) (word string, rest []byte) {
	rest = bytes.TrimLeftFunc(b, func(r rune) bool { return unicode.IsLetter(r) || unicode.IsMark(r) })
	return string(b[:len(b)-len(rest)]), rest
}
