package orders

import "strings"

// textChunk is the size of the blocks from which a scratch takes its strings.
const textChunk = 2 << 10

// scratch lets a reader of many records decode the frequent ones without allocating for each. Such an
// input is a pointer that is valid until the next record. Its strings stay valid, and each keeps its
// block in memory.
type scratch struct {
	text     strings.Builder
	create   Create
	handOver HandOver
	report   Report
}

// string returns a copy of b.
func (s *scratch) string(b []byte) string {
	if len(b) > s.text.Cap()-s.text.Len() {
		s.text.Reset()
		s.text.Grow(max(len(b), textChunk))
	}
	from := s.text.Len()
	s.text.Write(b)
	return s.text.String()[from:]
}
