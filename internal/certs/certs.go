// Package certs reads the certificates and keys by which a node speaks TLS, and reads them again when their files change, so that no
// certificate costs a restart. A handshake waits for no disk (P7): it is shown what was read last. What is not whole is refused by the
// name of its file, and never shown. Who is let in by a certificate is for others to say.
package certs

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"log/slog"
	"math"
	"slices"
	"sync/atomic"
	"time"
)

// Set is what the files held at one time. Nobody changes it.
type Set struct {
	Own         tls.Certificate // with its Leaf
	Authorities *x509.CertPool  // nil where no file names any
}

// Papers are those of one side that goes on for long. They are read when they are opened and by Renew alone.
// Safe for any number of goroutines.
type Papers struct {
	files Files
	now   func() time.Time
	shown atomic.Pointer[Set]
}

// Open reads the files. A certificate that is out of date is taken all the same: a node without a door could not be told to shut.
func Open(files Files, now func() time.Time) (*Papers, error) {
	p := &Papers{files: files, now: now}
	first, err := files.read()
	if err != nil {
		return nil, err
	}
	p.shown.Store(first)
	return p, nil
}

// Shown is what was read last.
func (p *Papers) Shown() *Set { return p.shown.Load() }

// Now reads the clock that the papers are judged by.
func (p *Papers) Now() time.Time { return p.now() }

// Renew reads the files again, and says whether they hold something else now. An error changes nothing: the papers from before go on being shown.
func (p *Papers) Renew() (changed bool, err error) {
	next, err := p.files.read()
	if err != nil {
		return false, err
	}
	old := p.shown.Load()
	if old.Authorities.Equal(next.Authorities) && slices.EqualFunc(old.Own.Certificate, next.Own.Certificate, bytes.Equal) {
		return false, nil
	}
	if leaf := next.Own.Leaf; !p.holds(leaf) && p.holds(old.Own.Leaf) {
		return false, fmt.Errorf("%w: the certificate in %s holds from %s to %s alone", ErrPapers, p.files.Cert,
			leaf.NotBefore.UTC().Format(time.DateTime), leaf.NotAfter.UTC().Format(time.DateTime))
	}
	p.shown.Store(next)
	return true, nil
}

// holds says whether a certificate is of use now.
func (p *Papers) holds(c *x509.Certificate) bool {
	now := p.now()
	return !now.Before(c.NotBefore) && !now.After(c.NotAfter)
}

// Keep renews the papers each time that wait has returned, until that errs, and logs each change. What is in the way of one is logged once, and not
// before it was found twice: whoever replaces the files does it one by one.
func (p *Papers) Keep(ctx context.Context, wait func(context.Context) error, log *slog.Logger) error {
	last, said := "", false
	for {
		if err := wait(ctx); err != nil {
			return err
		}
		changed, err := p.Renew()
		if changed {
			log.Info("the certificate was renewed", "event", "certificate", "days_left", p.DaysLeft())
		}
		switch {
		case err == nil:
			last, said = "", false
		case err.Error() != last:
			last, said = err.Error(), false
		case !said:
			said = true
			log.Error("the certificate could not be renewed, the one from before stays", "event", "certificate", "err", err)
		}
	}
}

// DaysLeft is how many whole days the certificate still holds, below 0 when it has ended.
func (p *Papers) DaysLeft() int {
	left := p.shown.Load().Own.Leaf.NotAfter.Sub(p.now())
	return int(math.Floor(left.Hours() / 24))
}
