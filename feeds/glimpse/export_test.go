package glimpse

import (
	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/feeds/soup"
)

// Read makes the Data of a snapshot of what a client hears.
func Read(session feeds.Session, events ...soup.Event) (data []byte, whole bool, err error) {
	r := newReader(session)
	for _, e := range events {
		if err = r.take(e); err != nil {
			break
		}
	}
	return r.data, r.complete, err
}
