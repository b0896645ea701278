package daemon_test

import (
	"fmt"
	"testing"

	"github.com/failshut/failshut/actors"
	remoting "github.com/failshut/failshut/actors/remote"
	"github.com/failshut/failshut/internal/testing/ports"
	"github.com/failshut/failshut/strategy"
)

// The peer stops answering at the first signal. The node must give up after the configured time,
// which the error names.
func TestSignalTimeoutKey(t *testing.T) {
	r := newRealDaemon(t)
	addr := fmt.Sprint("127.0.0.1:", ports.Reserve(t))
	file, _ := r.load()
	peer, err := remoting.Start(remoting.Config{
		Cluster: file.Node.Cluster.Name, Node: "stalled", Listen: "127.0.0.1:0", Plaintext: true,
		Peers: []remoting.Peer{{Node: file.Node.Node.ID, Addr: addr}},
	})
	r.must(err)
	t.Cleanup(func() { r.must(peer.Close()) })
	codec := remoting.Codec[string]{
		Name:   "signal/1",
		Encode: func(string) ([]byte, error) { return nil, nil },
		Decode: func([]byte) (string, error) { return "", nil },
	}
	_, err = remoting.Expose(peer, "signals", codec, func(actors.Trace, remoting.Delivery[string]) error {
		<-t.Context().Done()
		return nil
	})
	r.must(err)
	r.text += fmt.Sprintf("signals: {timeout: 350ms, listen: %q, peers: [{id: stalled, addr: %q}]}\n", addr, peer.Addr())
	r.start()
	r.until("the link to time out", func() bool {
		r.do(func(c *strategy.Context) { c.Publish("topic", "") })
		return r.logged("did not respond within 350ms") > 0
	})
}
