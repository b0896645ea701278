package history_test

import (
	"bytes"
	"encoding/binary"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/parquet-go/parquet-go"

	"github.com/failshut/failshut/feeds/history"
)

const jan12 = 1705017600 // 2024-01-12 in seconds

// fields encodes values little-endian. A string followed by an int is padded to that size.
func fields(values ...any) (b []byte) {
	for i := 0; i < len(values); i++ {
		if text, ok := values[i].(string); ok {
			i++
			b = append(append(b, text...), make([]byte, values[i].(int)-len(text))...)
		} else {
			b, _ = binary.Append(b, binary.LittleEndian, values[i]) // all values have a fixed size
		}
	}
	return b
}

// dbn returns a file in which "ES.c.0" is instrument 7 on January 12 and instrument 8 after it.
func dbn(version uint8, records ...[]byte) string {
	size := 71
	meta := fields("TEST", 16, uint16(6), [3]uint64{}, uint8(3), uint8(0), uint8(0), uint16(size), [53]byte{})
	if version == 1 {
		size = 22
		meta = fields("TEST", 16, uint16(6), [4]uint64{}, uint8(3), uint8(0), uint8(0), [47]byte{})
	}
	meta = append(meta, fields(uint32(0), uint32(1), "ES.c.0", size, uint32(0), uint32(0), uint32(1), "ES.c.0", size, uint32(2),
		uint32(20240112), uint32(20240113), "7", size, uint32(20240113), uint32(20240201), "8", size)...)
	return string(slices.Concat(fields("DBN", 3, version, uint32(len(meta))), meta, slices.Concat(records...)))
}

func dbnRecord(rtype uint8, id uint32, seconds int64, body ...any) []byte {
	b := fields(body...)
	return append(fields(uint8(4+len(b)/4), rtype, uint16(1), id, seconds*1e9), b...)
}

func dbnBar(id uint32, seconds int64) []byte {
	return dbnRecord(0x22, id, seconds, [4]int64{2e9, 4e9, 1e9, 3.5e9}, uint64(5))
}

func dbnTrade(id uint32, price int64, side byte) []byte {
	return dbnRecord(0, id, jan12, price, uint32(3), uint8('T'), side, uint16(0), int64(jan12+1)*1e9, uint64(0))
}

func TestDBN(t *testing.T) {
	const hour = "ES.c.0 2024-01-12 2024-01-12T01:00:00 2 4 1 3.5 5\n"
	var examples []example
	for version := uint8(1); version <= 3; version++ {
		mapping := dbnRecord(0x16, 9, jan12, uint8(1), "in", 71, uint8(1), "SPY   240119C1", 71, [2]uint64{})
		if version == 1 {
			mapping = dbnRecord(0x16, 9, jan12, "in", 22, "SPY   240119C1", 22, uint32(0), [2]uint64{})
		}
		examples = append(examples,
			example{
				name: "bars", files: one(inZstd(t, dbn(version, dbnBar(7, jan12), dbnBar(8, jan12+86400)))), format: "dbn",
				want: hour + strings.ReplaceAll(hour, "01-12", "01-13"),
			},
			example{
				name: "trades", files: one(dbn(version, mapping, dbnTrade(7, 10e9, 'A'), dbnTrade(9, 11e9, 'B'))),
				want: "ES.c.0 2024-01-12T00:00:01 3@10 -1\nSPY_240119C1 2024-01-12T00:00:01 3@11 +1\n",
			})
	}
	whole := dbn(2, dbnBar(7, jan12), dbnBar(7, jan12+3600))
	check(t, append(examples, []example{
		{name: "unmapped", files: one(dbn(3, dbnBar(8, jan12))), want: "8" + hour[6:], notice: "named by their ID"},
		{name: "undefined price", files: one(dbn(3, dbnTrade(7, math.MaxInt64, 'N'), dbnTrade(7, 1e9, 'N'))), want: "ES.c.0 2024-01-12T00:00:01 3@1 +0\n", notice: "rows without prices"},
		{name: "newer version", files: one(dbn(4)), err: "DBN version 4 is not supported"},
		{name: "other schema", files: one(dbn(3, dbnRecord(0xa0, 7, jan12, [5]uint64{}))), err: "no bars or trades"},
		{name: "mixed schemas", files: one(dbn(3, dbnBar(7, jan12), dbnTrade(7, 1e9, 'N'))), err: "record 2: the file mixes schemas"},
		{name: "truncated record", files: one(whole[:len(whole)-1]), err: "record 2: the file ends in the middle of a record"},
		{name: "truncated metadata", files: one(whole[:200]), err: "metadata is truncated"},
		{name: "zero length", files: one(whole + "\x00"), err: "record 3: the record has an invalid length"},
	}...))
}

func inParquet[T any](t testing.TB, rows ...T) string {
	var b bytes.Buffer
	if err := parquet.Write(&b, rows, parquet.MaxRowsPerRowGroup(2), parquet.Compression(&parquet.Snappy)); err != nil {
		t.Fatal(err)
	}
	return b.String()
}

// typedBar has a column of each type that can hold a number.
type typedBar struct {
	Tags   []string `parquet:"tags,list"`
	Symbol string   `parquet:"symbol,dict"`
	Open   float32  `parquet:"open"`
	High   string   `parquet:"high"`
	Low    int64    `parquet:"low,decimal(2:18)"`
	Close  [16]byte `parquet:"close,decimal(4:38)"`
	Volume *float64 `parquet:"volume,optional"`
	Time   int64    `parquet:"__index_level_0__,timestamp(microsecond)"`
}

func typedBars(t testing.TB) string {
	bar := func(day int64, open float32, high string, low int64, last uint64, volume float64) typedBar {
		b := typedBar{Tags: []string{"a", "b"}, Symbol: "X", Open: open, High: high, Low: low, Volume: &volume, Time: (jan12 + day*86400) * 1e6}
		binary.BigEndian.PutUint64(b.Close[8:], last)
		return b
	}
	return inParquet(t, bar(4, 1248, "1260", 124000, 12555000, 30), bar(3, 1211, "1,250.00", 120575, 12490000, 2000), bar(0, 1200.5, "1234.5", 119000, 12102500, 1.5e6))
}

func TestParquet(t *testing.T) {
	type daily struct {
		Date         int32 `parquet:"date,date"`
		Open         float32
		Close        *float64 `parquet:",optional"`
		Volume       uint32
		Unrecognized bool
	}
	type trade struct {
		Time  int64 `parquet:"time,timestamp(nanosecond:local)"`
		Price float64
		Size  int32
	}
	type sparse struct {
		Time  int64
		Price *float64 `parquet:",optional"`
		Size  float64
	}
	type download struct {
		Close  float64 `parquet:"('Close'; 'A')"`
		Volume int64   `parquet:"('Volume'; 'A')"`
		Other  float64 `parquet:"('Close'; 'B')"`
		Date   string
	}
	whole := typedBars(t)
	footer := len(whole) - 8 - int(binary.LittleEndian.Uint32([]byte(whole[len(whole)-8:])))
	check(t, []example{
		{name: "types, newest first", files: one(whole), want: bars, format: "parquet"},
		{name: "compressed", files: one(inGzip(t, whole)), want: bars},
		{name: "dates and floats", files: one(inParquet(t, daily{jan12 / 86400, 0.1, new(0.3), 3e9, true})), want: "X 2024-01-12 2024-01-13 0.1 0.3 0.1 0.3 3000000000\n", notice: "no high or low"},
		{
			name: "local times", files: one(inParquet(t, trade{jan12*1e9 + 1, 1.5, 2})), options: history.Options{Timezone: time.FixedZone("", 3600)},
			want: "X 2024-01-11T23:00:00.000000001 2@1.5 +0\n",
		},
		{
			name: "null and NaN", files: one(inParquet(t, sparse{jan12, nil, 1}, sparse{jan12, new(math.NaN()), 1}, sparse{jan12, new(2.0), 1})),
			want: "X 2024-01-12 1@2 +0\n", notice: "rows without prices were skipped (X.csv, row 1 and 1 more)",
		},
		{name: "yfinance", files: one(strings.ReplaceAll(inParquet(t, download{2, 7, 3, "2024-01-12"}), "';", "',")), // a tag cannot hold a comma
			want: "A 2024-01-12 2024-01-13 2 2 2 2 7\nB 2024-01-12 2024-01-13 3 3 3 3 0\n", notice: "no open"},
		{name: "infinity", files: one(inParquet(t, sparse{jan12, new(1.0), 1}, sparse{jan12, new(math.Inf(1)), 1})), err: `row 2: price "+Inf" is not a number`},
		{name: "unknown columns", files: one(inParquet(t, struct{ A, B int64 }{1, 2})), err: `no time column among "A,B"`},
		{name: "no rows", files: one(inParquet[trade](t)), err: "the file has no rows"},
		{name: "truncated", files: one(whole[:len(whole)/2]), err: "the Parquet data is truncated or damaged"},
		{name: "damaged pages", files: one("PAR1" + strings.Repeat("\xff", footer-4) + whole[footer:]), err: "row 1: column \"symbol\": the Parquet data"},
		{name: "schema of two billion columns", files: one("PAR1\x15\x02\x19\xfc\xff\xff\xff\xff\x07\x00\x0a\x00\x00\x00PAR1"), err: "the Parquet data is truncated or damaged"},
	})
}

// The fuzz targets check the order of rows, and that Open and Inspect agree.
func FuzzText(f *testing.F) {
	for _, e := range append(savedForms(f), foreignForms(f)...) {
		f.Add([]byte(e.files[1]), e.options.Columns, false)
	}
	f.Add([]byte(stamped("2024-11-03 01:00", "2024-11-03 01:00", "2024-11-03 02:00")), "", true)
	f.Add([]byte("symbol,time,received,bid,ask\nA,1705017602,1705017603,1,2\nB,1705017601,1705017602,1,\n"), "", false)
	york := zone(f, "America/New_York")
	f.Fuzz(func(t *testing.T, content []byte, columns string, local bool) {
		o := history.Options{Columns: columns}
		if local {
			o.Timezone = york
		}
		_, _, _ = read(t, write(t, one(string(content))...), o)
	})
}

func FuzzDBN(f *testing.F) {
	f.Add([]byte(dbn(1, dbnBar(7, jan12), dbnBar(8, jan12+3600))[3:]))
	f.Add([]byte(dbn(3, dbnTrade(7, 1e9, 'A'), dbnTrade(9, 1e9, 'B'))[3:]))
	f.Fuzz(func(t *testing.T, content []byte) {
		_, _, _ = read(t, write(t, one("DBN"+string(content))...), history.Options{})
	})
}

func FuzzParquet(f *testing.F) {
	f.Add([]byte(typedBars(f)[4:]))
	f.Fuzz(func(t *testing.T, content []byte) {
		_, _, _ = read(t, write(t, one("PAR1"+string(content))...), history.Options{})
	})
}
