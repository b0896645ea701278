// Command program asks a strategy to hold some shares, and waits until it does. It is a plain
// protoactor-go program, and imports nothing from Failshut.
package main

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"flag"
	"fmt"
	"log"
	"os"
	"path/filepath"
	"time"

	"github.com/asynkron/protoactor-go/actor"
	"github.com/asynkron/protoactor-go/remote"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/protobuf/types/known/wrapperspb"
)

func main() {
	node := flag.String("node", "127.0.0.1:7401", "the node's protoactor.listen")
	certs := flag.String("certs", "certs", "directory of `failshut cert issue`")
	shares := flag.Int64("shares", 5, "position to hold")
	flag.Parse()

	server, client, err := mutualTLS(*certs)
	if err != nil {
		log.Fatal(err)
	}
	system := actor.NewActorSystem()
	remote.NewRemote(system, remote.Configure("127.0.0.1", 0, // the node sends replies to this port
		remote.WithServerOptions(grpc.Creds(credentials.NewTLS(server))),
		remote.WithDialOptions(grpc.WithTransportCredentials(credentials.NewTLS(client))),
	)).Start()

	pid := actor.NewPID(*node, "strategy/follower")
	for range 600 {
		reply, err := system.Root.RequestFuture(pid, wrapperspb.Int64(*shares), 5*time.Second).Result()
		if err != nil {
			log.Print(err) // the node's log has the cause
		} else if held, ok := reply.(*wrapperspb.Int64Value); ok && held.GetValue() == *shares {
			_, _ = fmt.Fprintln(os.Stdout, "the strategy holds", held.GetValue(), "shares")
			return
		}
		<-time.After(100 * time.Millisecond)
	}
	log.Fatalf("the strategy does not hold %d shares", *shares)
}

// mutualTLS returns the settings for receiving replies and for connecting to a node.
func mutualTLS(dir string) (server, client *tls.Config, err error) {
	own, err := tls.LoadX509KeyPair(filepath.Join(dir, "programs/model.pem"), filepath.Join(dir, "programs/model.key"))
	if err != nil {
		return nil, nil, err
	}
	pem, err := os.ReadFile(filepath.Join(dir, "ca.pem"))
	ca := x509.NewCertPool()
	if !ca.AppendCertsFromPEM(pem) {
		return nil, nil, errors.Join(errors.New("found no CA in ca.pem"), err)
	}
	client = &tls.Config{MinVersion: tls.VersionTLS13, Certificates: []tls.Certificate{own}, RootCAs: ca}
	server = client.Clone()
	server.ClientAuth, server.ClientCAs = tls.RequireAndVerifyClientCert, ca
	// The CA also signs for operators and other programs, which must not reach this one's actors.
	server.VerifyConnection = func(s tls.ConnectionState) error {
		if uris := s.PeerCertificates[0].URIs; len(uris) != 1 || uris[0].Scheme != "failshut" {
			return errors.New("the client is not a Failshut node")
		}
		return nil
	}
	return server, client, nil
}
