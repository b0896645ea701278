package history

import (
	"bufio"
	"io"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/japanese"
	"golang.org/x/text/encoding/korean"
	"golang.org/x/text/encoding/simplifiedchinese"
	"golang.org/x/text/encoding/traditionalchinese"
	"golang.org/x/text/encoding/unicode"
)

// toUTF8 decodes UTF-16, with or without a byte order mark. Other text passes unchanged.
func toUTF8(r io.Reader) io.Reader {
	in := bufio.NewReaderSize(r, 16)
	switch head, _ := in.Peek(4); { // a read error comes again with the next read
	case len(head) < 4:
	case head[0] == 0xff && head[1] == 0xfe, head[0] != 0 && head[1] == 0 && head[2] != 0 && head[3] == 0:
		return unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewDecoder().Reader(in)
	case head[0] == 0xfe && head[1] == 0xff, head[0] == 0 && head[1] != 0 && head[2] == 0 && head[3] != 0:
		return unicode.UTF16(unicode.BigEndian, unicode.UseBOM).NewDecoder().Reader(in)
	}
	return in
}

// codePages are the encodings in which Windows and exchanges save the names of languages.
var codePages = []encoding.Encoding{
	charmap.Windows1252, japanese.ShiftJIS, korean.EUCKR, simplifiedchinese.GBK, traditionalchinese.Big5,
}

// detectCodePage returns the code page in which head has the most column names, and head as UTF-8.
// The bytes alone cannot tell code pages apart. If none gives more names than UTF-8, it returns nil
// and head: dates and numbers are ASCII in all of them.
func detectCodePage(head []byte) (page encoding.Encoding, text []byte) {
	if utf8.Valid(head) {
		return nil, head
	}
	text = head
	most := countAccentedNames(head)
	for _, candidate := range codePages {
		decoded, err := candidate.NewDecoder().Bytes(head)
		if n := countAccentedNames(decoded); err == nil && n > most {
			page, text, most = candidate, decoded, n
		}
	}
	return page, text
}

// countAccentedNames counts the cells of text that are column names, and are UTF-8 but not ASCII.
func countAccentedNames(text []byte) (n int) {
	isDelimiter := func(r rune) bool { return strings.ContainsRune(",;\t| \"\r\n", r) }
	for cell := range strings.FieldsFuncSeq(string(text), isDelimiter) {
		if utf8.RuneCountInString(cell) == len(cell) || strings.ContainsRune(cell, utf8.RuneError) {
			continue
		}
		if _, known := rolesByName[squeeze(cell)]; known || translations[foldName(cell)] != nil || isUnitCount(cell) {
			n++
		}
	}
	return n
}
