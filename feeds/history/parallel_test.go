package history

import (
	"errors"
	"testing"
)

func TestErrorOfAnEarlierFileWinsAlthoughItComesLater(t *testing.T) {
	files := []*file{{}, {}, {}, {}}
	early, late, lateFailed := errors.New("file 1"), errors.New("file 2"), make(chan struct{})
	err := eachFile(files, 2, func(_ int, f *file) error {
		switch f {
		case files[1]:
			<-lateFailed
			return early
		case files[2]:
			close(lateFailed)
			return late
		}
		return nil
	})
	if !errors.Is(err, early) {
		t.Errorf("got %v, want %v", err, early)
	}
}
