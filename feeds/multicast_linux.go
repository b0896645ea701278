package feeds

import (
	"errors"
	"net"

	"golang.org/x/sys/unix"
)

// onlyJoined restricts conn to the multicast groups that it joined. By default Linux also delivers
// packets for the same port from groups that other sockets joined.
func onlyJoined(conn *net.UDPConn) error {
	raw, err := conn.SyscallConn()
	if err != nil {
		return err
	}
	var set error
	err = raw.Control(func(fd uintptr) {
		set = unix.SetsockoptInt(int(fd), unix.IPPROTO_IP, unix.IP_MULTICAST_ALL, 0)
	})
	return errors.Join(err, set)
}
