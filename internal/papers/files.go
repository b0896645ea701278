// Package papers only declares the type behind certs.Files. Released signatures in cluster/link
// refer to it by this import path, and the API check compares import paths.
package papers

// Files holds the paths of a TLS endpoint's PEM files. Paths that are not needed may be empty.
type Files struct {
	Cert string // certificate, followed by any intermediates
	Key  string // private key; must be accessible only to its owner
	CA   string // CA certificates used to verify the peer
}
