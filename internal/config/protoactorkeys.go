package config

// Protoactor gives each strategy a PID, at which protoactor-go programs reach it over mutual TLS.
// It is off unless both keys are set.
type Protoactor struct {
	// IP:PORT for connections from programs.
	Listen string `yaml:"listen" opt:""`
	// Directory with this node's certificates, as written by `failshut cert issue --node` or
	// `failshut cluster new`.
	Certs string `yaml:"certs" opt:""`
}

func (d *decoder) checkProtoactor(n *Node) {
	const key = "protoactor.listen"
	p := n.Protoactor
	d.checkAddress(key, p.Listen, false)
	switch {
	case p == Protoactor{}:
	case p.Listen == "" || p.Certs == "":
		d.errorf("protoactor", "protoactor has only one of the keys listen and certs, want both or neither")
	case p.Listen == n.Cluster.Listen || p.Listen == n.Signals.ListenAddr(n.Node.ID) || p.Listen == n.Admin.Listen:
		d.errorf(key, "%s is %q, which is already in use; programs need a port of their own", key, p.Listen)
	}
}
