package actors

import (
	"testing"

	"github.com/failshut/failshut/mailbox"
)

func TestStashClosedBetweenNextAndTake(t *testing.T) {
	s := &stashed[int]{item: mailbox.Item[envelope[int]]{Lane: mailbox.Data}}
	st := stash[int]{first: s, last: s, n: 1, released: 1}
	if lane := st.next(); lane != mailbox.Data {
		t.Fatalf("next() = %v, want the data lane", lane)
	}
	st.drop(mailbox.Stopped)
	if st.take(new(mailbox.Item[envelope[int]])) {
		t.Error("take returned a message from a closed stash")
	}
}
