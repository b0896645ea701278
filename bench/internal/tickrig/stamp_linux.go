package tickrig

import (
	"encoding/binary"
	"errors"
	"io"
	"net"
	"syscall"
)

// stampedReader reads a connection and records when the kernel received the data, which excludes
// the time that the reader took to wake up. Data that queued up gets the time of its last segment.
type stampedReader struct {
	raw syscall.RawConn
	oob [64]byte
	at  int64 // arrival time of the data last read
}

func newStampedReader(conn *net.TCPConn) (*stampedReader, error) {
	raw, err := conn.SyscallConn()
	if err != nil {
		return nil, err
	}
	var failed error
	err = raw.Control(func(fd uintptr) {
		failed = syscall.SetsockoptInt(int(fd), syscall.SOL_SOCKET, syscall.SO_TIMESTAMPNS, 1)
	})
	return &stampedReader{raw: raw}, errors.Join(err, failed)
}

// Read implements io.Reader.
func (r *stampedReader) Read(b []byte) (n int, failed error) {
	var oobn int
	err := r.raw.Read(func(fd uintptr) bool {
		n, oobn, _, _, failed = syscall.Recvmsg(int(fd), b, r.oob[:], 0)
		return !errors.Is(failed, syscall.EAGAIN)
	})
	if err = errors.Join(err, failed); err != nil {
		return 0, err
	}
	if n == 0 {
		return 0, io.EOF
	}
	r.at = now() // the kernel stamps nothing just after the option is set
	messages, _ := syscall.ParseSocketControlMessage(r.oob[:oobn])
	for _, m := range messages {
		var t syscall.Timespec
		if _, err := binary.Decode(m.Data, binary.NativeEndian, &t); err == nil && m.Header.Type == syscall.SCM_TIMESTAMPNS {
			r.at = t.Nano()
		}
	}
	return n, nil
}
