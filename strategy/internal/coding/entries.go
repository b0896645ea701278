package coding

import "github.com/failshut/failshut/internal/util/commit"

// entryFrames is the version of recordings whose coding of values the stored entries share.
const entryFrames = 2

// EncodeEntry returns the entry that holds v.
func EncodeEntry[T any](key string, v *T, code func(*Coder, *T)) commit.Entry {
	c := Coder{Version: entryFrames}
	c.Buf = make([]byte, 0, 192)
	code(&c, v)
	return commit.Entry{Key: key, Value: c.Buf}
}

// DecodeEntry returns the value of e. It suspends the strategy if e is damaged.
func DecodeEntry[T any](log commit.Log, e commit.Entry, code func(*Coder, *T)) (v T, ok bool) {
	if len(e.Value) == 0 {
		return v, false
	}
	c := Coder{Version: entryFrames}
	c.Buf, c.Reading = e.Value, true
	if code(&c, &v); c.Err != nil || len(c.Buf) > 0 {
		log.Suspend("the stored entry "+e.Key+" is damaged", false)
		return *new(T), false
	}
	return v, true
}
