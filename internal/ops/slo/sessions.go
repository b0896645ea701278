package slo

import (
	"fmt"
	"time"

	"github.com/failshut/failshut/internal/telemetry/series"
)

// A sessionLabel is the label of an alert whose calendar suppresses it. A node's other markets may be
// open meanwhile. Without a calendar, the node has no such series and nothing is suppressed.
type sessionLabel string

const (
	ofInstrument sessionLabel = "instrument"
	ofAccount    sessionLabel = "account"
)

func (l sessionLabel) inSession() selector { return metric(string(l) + "_in_session") }

// sessionGrace returns for how long after the open the alert stays suppressed.
func (r rule) sessionGrace() time.Duration {
	if r.needsSession || r.hold == 0 {
		return logonGrace
	}
	return 0
}

// unlessOutOfSession returns the clause that suppresses the alert in Prometheus.
func (r rule) unlessOutOfSession(p *Policy) string {
	if r.session == "" {
		return ""
	}
	value := r.session.inSession().promQL(p.job)
	if grace := r.sessionGrace(); grace > 0 {
		value = fmt.Sprintf("min_over_time(%s[%s])", value, promDuration(grace))
	}
	return fmt.Sprintf("\nunless on (instance, %s) %s == 0", r.session, value)
}

// closures holds the time of the last scrape at which each instrument and account was out of session.
type closures map[[2]string]time.Time

func (c closures) observe(now time.Time, snap series.Snapshot) {
	for _, l := range []sessionLabel{ofInstrument, ofAccount} {
		for _, s := range l.inSession().in(snap) {
			if s.Value == 0 {
				c[[2]string{string(l), s.Labels[string(l)]}] = now
			}
		}
	}
}

// suppress must agree with unlessOutOfSession.
func (c closures) suppress(r rule, l labels, now time.Time) bool {
	at, closed := c[[2]string{string(r.session), l[string(r.session)]}]
	return closed && (at.Equal(now) || now.Sub(at) < r.sessionGrace())
}
