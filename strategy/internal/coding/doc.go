// Package coding defines the binary form of the runtime's own values, in recordings and in the
// entries that a strategy commits to the order journal.
//
// Its sibling, package codec, encodes the user's values, such as the result of a call. Their types
// are unknown to the runtime, so codec works by reflection, and stores a hash of the type to detect
// a change. The types here are known, so each has a hand-written function, and the bytes hold no
// field names, tags or types. That is compact and fast, but the order of the calls is the format.
//
// # One function for both directions
//
// A [Coder] either writes or reads. Each function takes a pointer, and appends the value or fills
// it in, so a writer and a reader cannot drift apart:
//
//	func codeLevel(c *coding.Coder, l *level) {
//		c.Instrument(&l.Instrument)
//		coding.Number(c, &l.Price)
//	}
//
// Writing never modifies the value. Reading needs a zero value, because an absent part is left as
// it is, and slices and maps are added to. A failed read sets Coder.Err and discards the rest of
// the input, so callers check once, at the end. Damaged input causes no panic, and no length is
// believed that exceeds the bytes left. A Coder is not safe for concurrent use.
//
// # Frames and entries
//
// A frame is one record of a recording, and begins with a byte for its type. Its layout depends on
// the recording's [Version], and it names an instrument by its index in the run's contracts.
//
// An entry is a key and a value in the order journal; see [EncodeEntry]. It must be readable after
// an upgrade or a change of configuration, so it always has the layout of version 2, and spells out
// the names of instruments. A field that a later version has added to a frame is not in an entry.
package coding
