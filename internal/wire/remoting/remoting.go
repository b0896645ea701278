// Package remoting holds what the servers of protoactor-go's remoting protocol share: a bounded
// listener, the verification of a peer's certificate, and the parts of a message that differ
// between versions of that library.
package remoting

import (
	"context"
	"crypto/x509"
	"errors"
	"net"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/peer"
	"google.golang.org/grpc/status"

	"github.com/failshut/failshut/internal/wire/connset"
)

// maxConnections keeps unauthenticated clients from using up the process's file descriptors.
const maxConnections = 256

// Listen returns a TCP listener that limits the number of open connections, and closes them when
// it is closed.
func Listen(addr string) (net.Listener, error) {
	socket, err := net.Listen("tcp", addr)
	if err != nil {
		return nil, err
	}
	return &listener{Listener: socket, open: connset.Set{Limit: maxConnections}}, nil
}

type listener struct {
	net.Listener
	open connset.Set
}

// Accept returns the next connection. It closes those that exceed the limit.
func (l *listener) Accept() (net.Conn, error) {
	for {
		socket, err := l.Listener.Accept()
		if err != nil {
			return nil, err
		}
		if c, err := l.open.Add(socket); err == nil {
			return c, nil
		}
	}
}

// Close closes the listener and all its connections.
func (l *listener) Close() error {
	defer l.open.Close()
	return l.Listener.Close()
}

// UnknownCall returns the gRPC error for a call that is not part of the protocol, such as the Connect
// of early protoactor-go versions.
func UnknownCall(stream context.Context) error {
	method, _ := grpc.Method(stream)
	return status.Errorf(codes.Unimplemented, "unknown method %.100q; check the peer's version of protoactor-go", method)
}

// Chain returns the certificates that the other side of a gRPC stream presented.
func Chain(stream context.Context) []*x509.Certificate {
	if p, ok := peer.FromContext(stream); ok {
		if info, ok := p.AuthInfo.(credentials.TLSInfo); ok {
			return info.State.PeerCertificates
		}
	}
	return nil
}

// Verify checks that a chain is valid now for usage, and leads to one of roots. It checks no name.
func Verify(chain []*x509.Certificate, roots *x509.CertPool, usage x509.ExtKeyUsage) error {
	if len(chain) == 0 {
		return errors.New("no certificate was presented")
	}
	opts := x509.VerifyOptions{Roots: roots, Intermediates: x509.NewCertPool(), KeyUsages: []x509.ExtKeyUsage{usage}}
	for _, c := range chain[1:] {
		opts.Intermediates.AddCert(c)
	}
	_, err := chain[0].Verify(opts)
	return err
}
