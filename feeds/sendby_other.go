//go:build !unix

package feeds

import (
	"errors"
	"net"
)

// SendBy returns an error, because sending multicast is not supported on this platform.
func SendBy(*net.UDPConn, string) error {
	return errors.New("sending multicast is not supported on this platform")
}
