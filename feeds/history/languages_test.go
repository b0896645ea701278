package history_test

import (
	"strings"
	"testing"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/htmlindex"
	"golang.org/x/text/encoding/japanese"
	"golang.org/x/text/encoding/korean"
	"golang.org/x/text/encoding/simplifiedchinese"
	"golang.org/x/text/encoding/traditionalchinese"
	"golang.org/x/text/unicode/norm"

	"github.com/failshut/failshut/feeds/history"
)

// export returns the bars of plain under a header. In row, Y, R, M and D are the year, the year in
// Taiwan, the month and the day, and O, H, L, C and V are the bar.
func export(header, row string, decimalComma bool) string {
	text := header + "\r\n"
	for _, line := range []string{row1, row2, row3} {
		cells := strings.Split(strings.TrimSpace(line), ",")
		pairs := []string{"Y", "2024", "R", "113", "M", "01", "D", cells[0][8:]}
		for i, name := range strings.Fields("O H L C V") {
			if decimalComma {
				cells[i+1] = strings.Replace(cells[i+1], ".", ",", 1)
			}
			pairs = append(pairs, name, cells[i+1])
		}
		text += strings.NewReplacer(pairs...).Replace(row) + "\r\n"
	}
	return text
}

const twseHeader = `"113年01月 9999 範例 各日成交資訊"` + "\r\n" +
	`"日期","成交股數","成交金額","開盤價","最高價","最低價","收盤價","漲跌價差","成交筆數",`

// foreignForms returns each export in UTF-8, and in the code page of its country.
func foreignForms(t testing.TB) (out []example) {
	const investing = `,"C","O","H","L","V","0.5%"`
	western, european := charmap.Windows1252, `"D.M.Y","C","O","H","L","V","0,5%"`
	for _, e := range []struct {
		name, header, row string
		page              encoding.Encoding
	}{
		{"Investing.com, Portuguese", `"Data","Último","Abertura","Máxima","Mínima","Vol.","Var%"`, european, western},
		{"Investing.com, Spanish", `"Fecha","Último","Apertura","Máximo","Mínimo","Vol.","% var."`, european, western},
		{"Investing.com, French", `"Date","Dernier","Ouv."," Plus Haut","Plus Bas","Vol.","Variation %"`, european, nil},
		{"Investing.com, German", `"Datum","Zuletzt","Eröffn.","Hoch","Tief","Vol.","+/- %"`, european, western},
		{"Investing.com, Italian", `"Data","Ultimo","Apertura","Massimo","Minimo","Vol.","Var. %"`, european, nil},
		{"Investing.com, Vietnamese", `"Ngày","Lần cuối","Mở","Cao","Thấp","KL","% Thay đổi"`, `"D/M/Y"` + investing, nil},
		{"Investing.com, Japanese", `"日付","終値","始値","高値","安値","出来高","変化率 %"`, `"Y年M月D日"` + investing, japanese.ShiftJIS},
		{"Investing.com, Korean", `"날짜","종가","시가","고가","저가","거래량","변동 %"`, `"Y- M- D"` + investing, korean.EUCKR},
		{"Investing.com, older Korean", `"날짜","종가","오픈","고가","저가","거래량","변동 %"`, `"Y년 M월 D일"` + investing, korean.EUCKR},
		{"Investing.com, Chinese", `"日期","收盘","开盘","高","低","交易量","涨跌幅"`, `"Y-1-D"` + investing, simplifiedchinese.GBK},
		{"Investing.com, Hong Kong", `"日期","收市","開市","高","低","成交量","升跌（%）"`, `"Y-1-D"` + investing, traditionalchinese.Big5},
		{"Stooq", "Data,Otwarcie,Najwyzszy,Najnizszy,Zamkniecie,Wolumen", "Y-M-D,O,H,L,C,V", nil},
		{"Boursorama", "date\touv\thaut\tbas\tclot\tvol\tdevise\t", "D/M/Y 00:00\tO\tH\tL\tC\tV\tPts\t", nil},
		{"Naver", "날짜,종가,전일비,시가,고가,저가,거래량", "Y.M.D,C,-20,O,H,L,V", korean.EUCKR},
		{"Yahoo Japan", "日付,始値,高値,安値,終値,出来高,調整後終値", "Y/1/D,O,H,L,C,V,1", japanese.ShiftJIS},
		{"KRX", "일자,종가,대비,등락률,시가,고가,저가,거래량,거래대금", `"Y/M/D","C","1","0.3","O","H","L","V","9"`, korean.EUCKR},
		{
			"NetEase", "日期,股票代码,名称,收盘价,最高价,最低价,开盘价,前收盘,成交量,成交金额",
			"Y-M-D,'600000,示例,C,H,L,O,1200,V,9", simplifiedchinese.GBK,
		},
		{"TWSE", twseHeader, `"R/M/D","V","9","O","H","L","C","+1.00","7",`, traditionalchinese.Big5},
		{"units", "日期,开盘(元),收盘（元）,最高(元),最低(元),成交量(股)", "Y-M-D,O,C,H,L,V", simplifiedchinese.GBK},
		{"no accents", "Ngay,GiaDieuChinh,GiaDongCua,KhoiLuongKhopLenh,GiaMoCua,GiaCaoNhat,GiaThapNhat", "D/M/Y,1,C,V,O,H,L", nil},
		{"combining accents", norm.NFD.String("Ngày,Đóng cửa,Mở cửa,Cao nhất,Thấp nhất,Khối lượng"), "D/M/Y,C,O,H,L,V", nil},
	} {
		text := export(e.header, e.row, e.row == european)
		out = append(out, example{name: e.name, files: one("\ufeff" + text), want: bars})
		if e.page != nil {
			saved := one(encode(t, text, e.page))
			name, _ := htmlindex.Name(e.page) // otherwise the example fails
			out = append(out,
				example{name: e.name + " in a code page", files: saved, options: history.Options{Encoding: name}, want: bars},
				example{name: e.name + " in an unnamed code page", files: saved, err: "set --encoding"})
		}
	}
	return out
}

func encode(t testing.TB, text string, page encoding.Encoding) string {
	encoded, err := page.NewEncoder().String(text)
	if err != nil {
		t.Fatal(err)
	}
	return encoded
}

func TestExportsInOtherLanguagesNeedOnlyTheirCodePage(t *testing.T) { check(t, foreignForms(t)) }

func TestDetailsOfExportsInOtherLanguages(t *testing.T) {
	const (
		nikkei = "データ日付,終値,始値,高値,安値\n" + `"2024/01/12","12","10","13","9"` + "\n"
		bar    = "X 2024-01-12 2024-01-13 10 13 9 12 0\n"
		twse   = `","0","9","10","13","9","12","+1.00","7",` + "\n"
	)
	sjis := history.Options{Encoding: "shift_jis"}
	check(t, []example{
		{name: "Nikkei", files: one(encode(t, nikkei+`"本資料は著作物です。"`, japanese.ShiftJIS)), options: sjis, want: bar, notice: "lines of text"},
		{name: "joined files in a code page", files: one(encode(t, nikkei+nikkei, japanese.ShiftJIS)), options: sjis, want: bar, notice: "duplicate rows"},
		{
			name: "a name in --columns matches a code page", options: history.Options{Columns: "close=始値,open=終値", Encoding: "shift_jis"},
			files: one(encode(t, nikkei, japanese.ShiftJIS)), want: "X 2024-01-12 2024-01-13 12 13 9 10 0\n", notice: "volume",
		},
		{name: "Spanish high and low", files: one("Fecha;Apertura;Máximo;Mínimo;Cierre\n2024-01-12;10;13;9;12\n"), want: bar, notice: "volume"},
		{name: "French high and low", files: one("Date;Ouverture;Plus haut;Plus bas;Clôture\n2024-01-12;10;13;9;12\n"), want: bar, notice: "volume"},
		{name: "UTF-8 with a stray byte", files: one(nikkei + "\xa9 Example\n"), want: bar, notice: "lines of text"},
		{
			name: "French months in Windows-1252", notice: "volume", options: history.Options{Encoding: "windows-1252"},
			files: one(encode(t, "Date;Dernier;Ouv.;Plus Haut;Plus Bas\nSept 2021;12;10;13;9\nAoût 2021;12;10;13;9\n", charmap.Windows1252)),
			want:  "X 2021-08-01 2021-09-01 10 13 9 12 0\nX 2021-09-01 2021-10-01 10 13 9 12 0\n",
		},
		{name: "year 99 in Taiwan", files: one(twseHeader + "\n\"99/01/12" + twse), want: strings.ReplaceAll(bar, "2024", "2010")},
		{name: "Gregorian year in Taiwan", files: one(twseHeader + "\n\"2024/1/12" + twse), want: bar},
		{name: "three-digit year elsewhere", files: one(header + "113/01/12,1,1,1,1,1\n"), err: `line 2: time "113/01/12" is not a date`},
		{
			name: "only the change shows the decimal mark", notice: "volume", want: "X 2024-01-19 2024-01-20 128690 128855 127320 128250 0\n",
			files: one("Data,Último,Abertura,Máxima,Mínima,Vol.,Var%\n19.01.2024,128.250,128.690,128.855,127.320,,\"0,16%\"\n"),
		},
		{
			name: "the change casts doubt on the decimal mark", notice: "set --decimal", want: "X 2024-01-19 2024-01-20 128.69 128.855 127.32 128.25 7\n",
			files: one("Date,Close,Open,High,Low,Volume,Change\n19.01.2024,128.250,128.690,128.855,127.320,7,\"0,16%\"\n"),
		},
		{
			name: "a header that --columns makes usable is not translated", options: history.Options{Columns: "time=データ日付,close=終値"},
			files: one(nikkei), want: "X 2024-01-12 2024-01-13 12 12 12 12 0\n", notice: "no open",
		},
		{name: "a volume in thousands is not the volume", files: one("日期,开盘,最高,最低,收盘,成交量(万股)\n2024-01-12,10,13,9,12,7\n"), want: bar, notice: "volume"},
		{name: "a previous close is not the close", files: one("日期,前收盘\n2024-01-12,12\n"), err: "--columns"},
		{name: "short words need their language", files: one("Date,MO,KL,Close\n2024-01-12,1,2,12\n"), want: "X 2024-01-12 2024-01-13 12 12 12 12 0\n", notice: "no open"},
		{name: "an English name wins", files: one("Date,Open,High,Low,Close,收盘\n2024-01-12,10,13,9,12,11\n"), want: bar, notice: "volume"},
	})
}

func TestTurnoverNamedVolumeIsNotTheVolume(t *testing.T) {
	const (
		ariva = "Datum;Erster;Hoch;Tief;Schlusskurs;Stuecke;Volumen\n2024-01-12;10,5;13;9;12;1.000;11.500\n"
		bar   = "X 2024-01-12 2024-01-13 10.5 13 9 12 "
	)
	check(t, []example{
		{name: "Ariva", files: one(ariva), want: bar + "1000\n"},
		{name: "umlaut in a code page", files: one(strings.Replace(ariva, "ue", "\xfc", 1)), options: history.Options{Encoding: "latin1"}, want: bar + "1000\n"},
		{name: "--columns wins", files: one(ariva), options: history.Options{Columns: "volume=Volumen"}, want: bar + "11500\n"},
		{
			name: "Profit, where only the turnover shows the decimal mark",
			files: one("Ativo;Data;Abertura;Máximo;Mínimo;Fechamento;Volume;Quantidade\n" +
				"WINFUT;19/01/2024;128.690;128.855;127.320;128.250;51.300.000,00;2.000\n"),
			want: "X 2024-01-19 2024-01-20 128690 128855 127320 128250 2000\n",
		},
	})
}

func TestDecimalMarkIsNotGuessedWrongly(t *testing.T) {
	const (
		start = "Date;Open;High;Low;Close;Volume\n2024-01-12;"
		bar   = "X 2024-01-12 2024-01-13 "
	)
	check(t, []example{
		{name: "exponent among decimal commas", files: one(start + "10,5;13;9;12;3.63E+07\n"), want: bar + "10.5 13 9 12 36300000\n"},
		{name: "three decimals before an exponent", files: one(start + "10,5;13;9;12;3.631E+07\n"), want: bar + "10.5 13 9 12 36310000\n"},
		{name: "a comma before an exponent decides", files: one(start + "1.050;1.300;900;1.200;3,631E+07\n"), want: bar + "1050 1300 900 1200 36310000\n"},
		{name: "a point before an exponent does not", files: one(start + "1,050;1,300;1,000;1,200;3.63E+07\n"), err: `"1,050" is ambiguous`},
		{
			name: "a percentage decides despite an exponent", want: bar + "1050 1300 900 1200 36300000\n",
			files: one("Data,Último,Abertura,Máxima,Mínima,Vol.,Var%\n2024-01-12,1.200,1.050,1.300,900,3.63E+07,\"0,16%\"\n"),
		},
		{
			name: "points in a translated file with semicolons", err: `line 2: number "128.690" is ambiguous`,
			files: one("Data;Abertura;Máxima;Mínima;Fechamento\n19/01/2024;128.690;128.855;127.320;128.250\n"),
		},
	})
}
