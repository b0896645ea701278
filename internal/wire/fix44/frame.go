package fix44

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strconv"
)

// MaxMessage bounds a message, in bytes.
const MaxMessage = 64 << 10

// ErrTooLong indicates that no message ended within MaxMessage bytes.
var ErrTooLong = errors.New("fix: no complete message")

const soh = 1

// Frame returns the first message in b and the number of bytes to consume. A garbled message is
// consumed but returned as nil; FIX recovers it through the sequence gap. If n is 0, more input is
// needed, or err is ErrTooLong.
//
// Frame checks the body length, the checksum, the field syntax and the fields that could crash
// quickfixgo's parser. It leaves other validation to quickfixgo.
//
// The message aliases b unless it has data fields. In that case it is a copy in which those fields
// contain no SOH.
func Frame(b []byte) (message []byte, n int, err error) {
	start := bytes.Index(b, []byte("8=FIX"))
	if start < 0 {
		return nil, len(b) - min(len(b), len("8=FIX")-1), nil
	}
	body, end, whole := extent(b[start:])
	if whole {
		if message = validated(b[start:start+end], body, end); message != nil {
			return message, start + end, nil
		}
		end, whole = trailer(b[start:], end)
	}
	switch {
	case whole:
		return nil, start + end, nil
	case body < 0:
		return nil, start + next(b[start:]), nil
	case len(b)-start > MaxMessage:
		return nil, 0, fmt.Errorf("%w within %d bytes", ErrTooLong, MaxMessage)
	default:
		return nil, start, nil // skip the bytes before the message
	}
}

// trailer returns the end of a garbled message: the first CheckSum at or after its declared end. As
// in other FIX engines, an excessive BodyLength also consumes the next message.
func trailer(b []byte, end int) (int, bool) {
	at := end - len("\x0110=000\x01")
	sum := bytes.Index(b[at:], []byte("\x0110="))
	if sum < 0 {
		return 0, false
	}
	at += sum + 1
	stop := bytes.IndexByte(b[at:], soh)
	return at + stop + 1, stop >= 0
}

// next returns how many bytes to skip after an invalid header to reach the next possible message.
func next(b []byte) int {
	if at := bytes.Index(b[1:], []byte("8=FIX")); at >= 0 {
		return 1 + at
	}
	return max(1, len(b)-len("8=FIX"))
}

// extent returns the offset of the body and the message's declared end. body is -1 for an invalid
// header and 0 for an incomplete one.
func extent(b []byte) (body, end int, whole bool) {
	first := bytes.IndexByte(b, soh)
	if first < 0 {
		return 0, 0, false
	}
	length := b[first+1:]
	if len(length) >= 2 && string(length[:2]) != "9=" {
		return -1, 0, false
	}
	stop := bytes.IndexByte(length, soh)
	if stop < 0 {
		if len(length) > 9 {
			return -1, 0, false
		}
		return 0, 0, false
	}
	n, err := strconv.ParseUint(string(length[min(2, stop):stop]), 10, 31)
	if err != nil || n == 0 || n > MaxMessage {
		return -1, 0, false
	}
	body = first + 1 + stop + 1
	end = body + int(n) + len("10=000\x01") //nolint:gosec // at most MaxMessage
	return body, end, len(b) >= end
}

// validated checks a complete message. It returns the bytes for quickfixgo to parse, or nil.
func validated(m []byte, body, end int) []byte {
	at := end - len("10=000\x01")
	if at < body || m[at-1] != soh || string(m[at:at+3]) != "10=" || m[end-1] != soh {
		return nil
	}
	sum := checksum(m[:at])
	if [3]byte(m[at+3:end-1]) != [3]byte{'0' + sum/100, '0' + sum/10%10, '0' + sum%10} || !bytes.HasPrefix(m[body:], []byte("35=")) {
		return nil
	}
	hasData := false
	for rest := m[body:at]; len(rest) > 0; {
		n, data := field(rest)
		if n == 0 {
			return nil
		}
		rest, hasData = rest[n:], hasData || data
	}
	if hasData {
		return maskData(m, body)
	}
	return m
}

func checksum(b []byte) (sum byte) {
	for _, c := range b {
		sum += c
	}
	return sum
}

// field returns the size of the first field of b with its delimiter, or 0 if the engine cannot parse
// it safely. If data is true, the size covers a length field and the data field after it.
func field(b []byte) (size int, data bool) {
	end := bytes.IndexByte(b, soh)
	tag, value, ok := bytes.Cut(b[:max(0, end)], []byte{'='})
	n, err := strconv.ParseInt(string(tag), 10, 32)
	if !ok || err != nil || tag[0] == '+' || tag[0] == '0' && len(tag) > 1 {
		return 0, false
	}
	if next := dataTag(n); next != 0 {
		if size := dataField(b[end+1:], next, value); size > 0 {
			return end + 1 + size, true
		}
	}
	switch n {
	case BeginString, BodyLength, CheckSum, XMLDataLen: // the engine trusts a wrong XmlDataLen
		return 0, false
	case MsgSeqNum:
		if !digits(value) {
			return 0, false
		}
	}
	return end + 1, false
}

func digits(b []byte) bool {
	return len(b) > 0 && !slices.ContainsFunc(b, func(c byte) bool { return c < '0' || c > '9' })
}
