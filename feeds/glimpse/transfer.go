package glimpse

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"time"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/feeds/soup"
)

// watchedConn is a connection that signals the worker's watchdog while it waits for I/O.
type watchedConn struct {
	net.Conn
	out actors.Outside
	end time.Time
	buf [readSize]byte
}

func newWatchedConn(conn net.Conn, out actors.Outside) *watchedConn {
	return &watchedConn{Conn: conn, out: out, end: out.Now().Add(transferTimeout)}
}

// read waits up to pollInterval for data. If none arrives, it returns no bytes and no error.
func (l *watchedConn) read(ctx context.Context) ([]byte, error) {
	l.out.Beat()
	now := l.out.Now()
	if now.After(l.end) {
		return nil, fmt.Errorf("%w: timed out", ErrSnapshot)
	}
	if err := errors.Join(ctx.Err(), l.SetReadDeadline(now.Add(pollInterval))); err != nil {
		return nil, err
	}
	n, err := l.Read(l.buf[:])
	if errors.Is(err, os.ErrDeadlineExceeded) {
		err = nil
	}
	return l.buf[:n], err
}

// write sends all of b, or fails when the transfer's deadline passes.
func (l *watchedConn) write(ctx context.Context, b []byte) error {
	for len(b) > 0 {
		l.out.Beat()
		if err := errors.Join(ctx.Err(), l.SetWriteDeadline(l.out.Now().Add(pollInterval))); err != nil {
			return err
		}
		n, err := l.Write(b)
		b = b[n:]
		if err != nil && (!errors.Is(err, os.ErrDeadlineExceeded) || l.out.Now().After(l.end)) {
			return err
		}
	}
	return nil
}

// heartbeat sends a client heartbeat if one is due. A server disconnects a silent client.
func (l *watchedConn) heartbeat(ctx context.Context, client *soup.Client) error {
	beat, err := client.Tick(l.out.Instant())
	if err == nil {
		_ = l.write(ctx, beat) // the server may have closed with data still to be read; the next read decides
	}
	return err
}

// Fetch downloads the books of session from the server at addr, and returns them as the Data of a
// feeds.Snapshot input. It runs in a supervised worker and times out after about ten seconds. An
// invalid response gives ErrSnapshot or an error of package soup.
func Fetch(ctx context.Context, out actors.Outside, addr string, session feeds.Session) ([]byte, error) {
	return FetchAs(ctx, out, addr, "", "", session)
}

// FetchAs is Fetch for a server that requires a user name and a password.
func FetchAs(ctx context.Context, out actors.Outside, addr, user, password string, session feeds.Session) ([]byte, error) {
	dialer := net.Dialer{Deadline: out.Now().Add(pollInterval)}
	conn, err := dialer.DialContext(ctx, "tcp", addr)
	if err != nil {
		return nil, fmt.Errorf("glimpse: %w", err)
	}
	defer func() { _ = conn.Close() }()
	login := soup.Login{User: user, Password: password, Session: sessionOf(session), Next: 1}
	client, err := soup.NewClient(login, soup.DefaultPace())
	if err != nil {
		return nil, err
	}
	l, r := newWatchedConn(conn, out), newReader(session)
	if err := l.write(ctx, client.Open(out.Instant())); err != nil {
		return nil, err
	}
	for !r.complete {
		if err := l.heartbeat(ctx, client); err != nil {
			return nil, err
		}
		b, err := l.read(ctx)
		if taken := client.Take(out.Instant(), b, r.take); taken != nil {
			return nil, taken
		}
		if err != nil && !r.complete {
			return nil, fmt.Errorf("%w: %w", ErrSnapshot, err)
		}
	}
	return r.data, nil
}

// Serve sends a snapshot to the client on conn. It calls admit to check the login and obtain the
// snapshot. It runs in a supervised worker and returns when the transfer ends or fails. The caller
// must close conn.
func Serve(ctx context.Context, out actors.Outside, conn net.Conn, admit func(now int64, l soup.Login) (*Snapshot, soup.Refusal)) error {
	l := newWatchedConn(conn, out)
	l.end = out.Now().Add(loginTimeout) // an idle client must not delay others
	server := soup.NewServer(out.Instant(), soup.DefaultPace(), func(now int64, login soup.Login) (soup.Source, soup.Refusal) {
		l.end = out.Now().Add(transferTimeout)
		s, no := admit(now, login)
		if s == nil {
			return nil, no
		}
		return s, no
	})
	var b []byte
	for !server.Over() {
		b = server.Say(out.Instant(), b[:0], readSize)
		if err := l.write(ctx, b); err != nil {
			return err
		}
		if len(b) > 0 {
			continue
		}
		heard, err := l.read(ctx)
		if taken := server.Take(out.Instant(), heard, nil); taken != nil {
			return errors.Join(taken, l.write(ctx, server.Say(out.Instant(), b[:0], readSize)))
		}
		if err != nil {
			return err
		}
	}
	l.linger(ctx)
	return nil
}

// linger reads until the client disconnects or the transfer times out. Closing a socket with an
// unread heartbeat would reset the connection and discard the end of the snapshot.
func (l *watchedConn) linger(ctx context.Context) {
	tcp, ok := l.Conn.(*net.TCPConn)
	if !ok {
		return
	}
	for err := tcp.CloseWrite(); err == nil; {
		_, err = l.read(ctx)
	}
}
