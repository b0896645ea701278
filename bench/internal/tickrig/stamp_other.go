//go:build !linux

package tickrig

import "net"

// stampedReader reads a connection and records when each read returned.
type stampedReader struct {
	conn *net.TCPConn
	at   int64
}

func newStampedReader(conn *net.TCPConn) (*stampedReader, error) {
	return &stampedReader{conn: conn}, nil
}

// Read implements io.Reader.
func (r *stampedReader) Read(b []byte) (int, error) {
	n, err := r.conn.Read(b)
	r.at = now()
	return n, err
}
