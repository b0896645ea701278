package feeds

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
)

// Line is a UDP address on which a feed is received: a multicast group or a local unicast address.
// With port 0 the system picks a free port, which Hooks.Bound reports.
type Line struct {
	Name      string
	Address   netip.AddrPort
	Interface string // network interface for multicast; "" lets the system choose
}

// receiveBuffer is the requested socket receive buffer size. The system may grant less.
const receiveBuffer = 4 << 20

// Open returns a socket listening on l. The caller must close it.
func (l Line) Open() (*net.UDPConn, error) {
	var conn *net.UDPConn
	var err error
	if l.Address.Addr().IsMulticast() {
		conn, err = l.join()
	} else {
		conn, err = net.ListenUDP("udp", net.UDPAddrFromAddrPort(l.Address))
	}
	if err != nil {
		return nil, fmt.Errorf("feeds: line %s: %w", l.Name, err)
	}
	_ = conn.SetReadBuffer(receiveBuffer) // best effort: dropped datagrams are recovered
	return conn, nil
}

func (l Line) join() (*net.UDPConn, error) {
	var iface *net.Interface
	if l.Interface != "" {
		var err error
		if iface, err = net.InterfaceByName(l.Interface); err != nil {
			return nil, fmt.Errorf("interface %q: %w", l.Interface, err)
		}
	}
	conn, err := net.ListenMulticastUDP("udp", iface, net.UDPAddrFromAddrPort(l.Address))
	if err != nil {
		return nil, err
	}
	if err := onlyJoined(conn); err != nil {
		return nil, errors.Join(err, conn.Close())
	}
	return conn, nil
}

func (l Line) validate() error {
	switch {
	case l.Name == "" || l.Name == channelName:
		return fmt.Errorf("feeds: invalid line name %q: must not be empty or %q", l.Name, channelName)
	case !l.Address.IsValid():
		return fmt.Errorf("feeds: line %s has no address", l.Name)
	case l.Address.Addr().IsUnspecified():
		return fmt.Errorf("feeds: line %s = %s, want a multicast group or an address of this machine", l.Name, l.Address)
	}
	return nil
}
