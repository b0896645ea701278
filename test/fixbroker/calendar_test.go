package fixbroker_test

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

func TestNoLogonWhileTheCalendarIsClosed(t *testing.T) {
	r := newRig(t, `multiplier: "1"`, `multiplier: "1", calendar: weekly.txt`)
	r.write("weekly.txt", fmt.Sprintf("timezone UTC\n%s 09:00-16:00\n", time.Now().UTC().AddDate(0, 0, 3).Weekday()))
	r.open()
	r.until("both sessions to wait", func() bool {
		log := r.read(r.path("log"))
		return strings.Count(log, "reconnect scheduled") > 1 && strings.Contains(log, "outside its hours")
	})
	r.stop()
	if n := len(received(r.orders, "A")) + len(received(r.prices, "A")); n > 0 {
		t.Errorf("%d logons while the market is closed", n)
	}
	const always = `hours: {start: "00:00", end: "00:00"}`
	r.edit(append(withSession(always), "reconnect: 10ms", "reconnect: 10ms\n      "+always)...)
	r.start()
}
