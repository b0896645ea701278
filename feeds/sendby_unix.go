//go:build unix

package feeds

import (
	"errors"
	"fmt"
	"net"

	"golang.org/x/sys/unix"
)

// SendBy configures conn to send multicast through the named interface, with a TTL of 1, or 0 on a
// loopback interface. Local listeners also receive the packets.
func SendBy(conn *net.UDPConn, name string) error {
	iface, err := net.InterfaceByName(name)
	if err != nil {
		return err
	}
	addr, err := firstIPv4(iface)
	if err != nil {
		return err
	}
	hops := 1
	if iface.Flags&net.FlagLoopback != 0 {
		hops = 0
	}
	raw, err := conn.SyscallConn()
	if err != nil {
		return err
	}
	var set error
	err = raw.Control(func(fd uintptr) {
		set = errors.Join(
			unix.SetsockoptInet4Addr(int(fd), unix.IPPROTO_IP, unix.IP_MULTICAST_IF, addr),
			unix.SetsockoptByte(int(fd), unix.IPPROTO_IP, unix.IP_MULTICAST_TTL, byte(hops)),
			unix.SetsockoptByte(int(fd), unix.IPPROTO_IP, unix.IP_MULTICAST_LOOP, 1),
		)
	})
	return errors.Join(err, set)
}

func firstIPv4(iface *net.Interface) (a [4]byte, err error) {
	addrs, err := iface.Addrs()
	if err != nil {
		return a, err
	}
	for _, n := range addrs {
		if n, ok := n.(*net.IPNet); ok && n.IP.To4() != nil {
			return [4]byte(n.IP.To4()), nil
		}
	}
	return a, fmt.Errorf("%s has no IPv4 address", iface.Name)
}
