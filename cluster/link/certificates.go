package link

import (
	"fmt"
	"net/url"
	"time"

	"github.com/failshut/failshut/internal/certs"
)

// Certificates makes those of a cluster's nodes in a folder: NODE.pem and NODE.key, signed by the authority in ca.pem and ca.key, which is founded
// where there is none. The files of a node that are there already are replaced: a running node takes them up. Each node needs its own two and
// ca.pem; ca.key belongs on none.
func Certificates(dir, clusterName string, nodes []string, now time.Time) (map[string]certs.Files, error) {
	for _, name := range append([]string{clusterName}, nodes...) {
		if !wellNamed(name) {
			return nil, fmt.Errorf("%w: a name is %q, want letters, digits, dots, dashes and underscores, at most 64", ErrConfig, name)
		}
	}
	authority, err := certs.OpenAuthority(dir, "failshut cluster "+clusterName, now)
	if err != nil {
		return nil, err
	}
	made := make(map[string]certs.Files, len(nodes))
	for _, node := range nodes {
		name, err := url.Parse(Name(clusterName, node))
		if err != nil {
			return nil, err
		}
		if made[node], err = authority.Issue(dir, node, name, now); err != nil {
			return nil, err
		}
	}
	return made, nil
}
