package history

import (
	"regexp"
	"slices"
	"strings"

	"golang.org/x/text/unicode/norm"
)

// languages holds the column names of exports in other languages, separated by spaces, under the
// English name that they stand for. Turnover, previous closes and volumes in thousands are left out
// on purpose.
var languages = []map[string]string{
	{ // Portuguese
		"open": "abertura", "high": "máxima máximo", "low": "mínima mínimo", "close": "fechamento fecho",
		"last": "último",
	},
	{ // Spanish
		"high": "máximo", "low": "mínimo", "close": "cierre", "last": "último",
	},
	{ // Italian
		"high": "massimo", "low": "minimo", "close": "chiusura", "last": "ultimo",
	},
	{ // French
		"open": "ouv", "high": "plushaut haut", "low": "plusbas bas", "close": "clôture clot", "last": "dernier",
	},
	{ // German
		"open": "eröffn", "last": "zuletzt",
	},
	{ // Polish
		"open": "otwarcie", "high": "najwyższy", "low": "najniższy", "close": "zamknięcie", "volume": "wolumen",
	},
	{ // Vietnamese
		"date": "ngày", "open": "mở mởcửa giámởcửa", "high": "cao caonhất giácaonhất",
		"low": "thấp thấpnhất giáthấpnhất", "close": "đóngcửa giáđóngcửa", "last": "lầncuối",
		"volume": "kl khốilượng khốilượngkhớplệnh",
	},
	{ // Japanese
		"date": "日付 データ日付 日付け 年月日", "time": "日時 時刻 時間", "open": "始値", "high": "高値", "low": "安値",
		"close": "終値", "volume": "出来高 売買高",
	},
	{ // Korean
		"date": "날짜 일자", "time": "일시 시간", "open": "시가 오픈", "high": "고가", "low": "저가", "close": "종가",
		"volume": "거래량",
	},
	{ // Chinese, simplified
		"date": "日期 交易日期", "time": "时间 交易时间", "open": "开盘 开盘价", "high": "高 最高 最高价", "low": "低 最低 最低价",
		"close": "收盘 收盘价", "volume": "成交量 交易量",
	},
	{ // Chinese, traditional
		"date": "日期 交易日期", "time": "時間", "open": "開盤 開盤價 開市 開盤指數", "high": "高 最高 最高價 最高指數",
		"low": "低 最低 最低價 最低指數", "close": "收盤 收盤價 收市 收盤指數", "volume": "成交量 成交股數",
	},
}

// translation is the meaning of a column name in one of the languages.
type translation struct {
	language int
	english  string
}

// translations is keyed by the result of foldName.
var translations = func() map[string][]translation {
	out := map[string][]translation{}
	for n, language := range languages {
		for english, names := range language {
			for name := range strings.FieldsSeq(names) {
				key := foldName(name)
				out[key] = append(out[key], translation{n, english})
			}
		}
	}
	return out
}()

// plainUnit matches the end of "Último (R$)" and "成交量(股)". Any other remark may change the meaning
// or the scale of a column.
var plainUnit = regexp.MustCompile(`[(（\[](\p{Sc}|R\$|BRL|CNY|EUR|HKD|JPY|KRW|TWD|USD|VN[DĐ]|[元円원股株주])[)）\]]$`)

// foldName reduces a column name to lower-case letters and digits, without accents or a unit.
func foldName(name string) string {
	return strings.ReplaceAll(squeeze(norm.NFD.String(plainUnit.ReplaceAllString(name, ""))), "đ", "d")
}

// translatedNames is columnNames with English names for those of other languages. Short words such
// as "mo" and "bas" mean other things elsewhere, so a language counts only if the header has its word
// for the closing price. A role that already has a column keeps it.
func translatedNames(header []string) []string {
	names := columnNames(header)
	meanings := make([][]translation, len(header))
	var used []int
	var taken [numRoles]bool
	for i, name := range header {
		meanings[i] = translations[foldName(name)]
		for _, t := range meanings[i] {
			if t.english == "close" || t.english == "last" {
				used = append(used, t.language)
			}
		}
		if r, known := rolesByName[names[i]]; known {
			taken[r.role] = true
		}
	}
	for i := range header {
		for _, t := range meanings[i] {
			if slices.Contains(used, t.language) && !taken[rolesByName[t.english].role] {
				names[i] = t.english
			}
		}
	}
	return names
}

// hasMinguoYears reports whether header is that of an exchange in Taiwan, which count years from 1912.
func hasMinguoYears(header []string) bool {
	return slices.ContainsFunc(header, func(name string) bool {
		return slices.Contains([]string{"成交股數", "成交仟股", "成交張數", "收盤指數"}, squeeze(name))
	})
}
