package actors

import (
	"github.com/failshut/failshut/internal/util/hostedbox"
	"github.com/failshut/failshut/mailbox"
)

func init() {
	hostedbox.Add = func(sys any, name string, box any) {
		if e := sys.(*System).hostEntry(name); e != nil {
			e.mu.Lock()
			defer e.mu.Unlock()
			e.boxes = append(e.boxes, box.(anyBox))
		}
	}
	hostedbox.Close = func(sys any, name string, box any) {
		box.(anyBox).Close(mailbox.Stopped)
		if e := sys.(*System).hostEntry(name); e != nil {
			e.settle(box.(anyBox))
		}
	}
}

// hostEntry returns the record of a name, or nil if it has been evicted.
func (s *System) hostEntry(name string) *entry {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.entries[Name(name)]
}
