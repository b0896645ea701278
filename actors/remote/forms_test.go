package remote_test

import (
	"net"
	"testing"

	protoremote "github.com/asynkron/protoactor-go/remote"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/anypb"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/failshut/failshut/actors/remote"
	"github.com/failshut/failshut/internal/wire/remoting"
)

// formPeer reports the undecoded target of each batch that carries a message.
type formPeer struct {
	protoremote.UnimplementedRemotingServer
	header   metadata.MD
	readsIDs bool
	targets  chan string
}

func (p *formPeer) Receive(stream protoremote.Remoting_ReceiveServer) error {
	err := stream.SetHeader(p.header)
	for err == nil {
		var in wrapperspb.BytesValue // field 1 is the batch
		var batch anypb.Any          // field 1 is a type name, and field 2 a target
		if err := stream.RecvMsg(&in); err != nil {
			return err
		}
		err = proto.Unmarshal(in.GetValue(), &batch)
		_, invalid := proto.Marshal(wrapperspb.String(string(batch.GetValue())))
		switch {
		case len(in.ProtoReflect().GetUnknown()) > 0: // a connect request
			err = stream.Send(&protoremote.RemoteMessage{MessageType: &protoremote.RemoteMessage_ConnectResponse{
				ConnectResponse: &protoremote.ConnectResponse{},
			}})
		case p.readsIDs && invalid != nil:
			err = status.Error(codes.Internal, invalid.Error())
		case batch.GetTypeUrl() != "":
			p.targets <- string(batch.GetValue())
		}
	}
	return err
}

func TestFirstMessageHasTheFormThatThePeerReads(t *testing.T) {
	for name, p := range map[string]*formPeer{
		"older protoactor": {},
		"newer protoactor": {readsIDs: true},
		"Failshut":         {header: metadata.Pairs("failshut-protocol", "1")},
	} {
		t.Run(name, func(t *testing.T) {
			l, err := net.Listen("tcp", "127.0.0.1:0")
			must(t, err)
			p.targets = make(chan string, 1)
			server, addr := grpc.NewServer(), l.Addr().String()
			protoremote.RegisterRemotingServer(server, p)
			go func() { _ = server.Serve(l) }()
			t.Cleanup(server.Stop)

			a := start(t, nil, "a", func(c *remote.Config) { c.Peers = []remote.Peer{{Node: "p", Addr: addr}} })
			must(t, a.connect(t, "p").Tell("ping"))
			want := "inbox"
			if !p.readsIDs {
				want = "\x0a" + string(rune(len(addr))) + addr + "\x12\x05inbox"
			}
			if got := next(t, p.targets); got != want {
				t.Errorf("target = %q, want %q", got, want)
			}
		})
	}
}

func TestIDTargetIsDeliveredAndUndecodableBatchIsReported(t *testing.T) {
	a := start(t, nil, "a", accepts(t, "p"))
	got := a.inbox(t)
	conn, err := grpc.NewClient("passthrough:///"+a.Addr(), grpc.WithNoProxy(), grpc.WithTransportCredentials(insecure.NewCredentials()))
	must(t, err)
	t.Cleanup(func() { _ = conn.Close() })
	stream, err := protoremote.NewRemotingClient(conn).Receive(metadata.AppendToOutgoingContext(t.Context(),
		"failshut-protocol", "1", "failshut-from", "test/p", "failshut-to", "test/a"))
	must(t, err)
	must(t, stream.SendMsg(remoting.Hello("run", "")))
	for _, id := range []string{"inbox", "\xff"} {
		batch := &protoremote.MessageBatch{TypeNames: []string{"google.protobuf.BytesValue"}, Envelopes: []*protoremote.MessageEnvelope{{
			MessageData:   []byte("\x0a\x04pong"),
			MessageHeader: &protoremote.MessageHeader{HeaderData: map[string]string{"failshut-codec": text.Name, "failshut-seq": "1"}},
		}}}
		remoting.SetTargets(batch, remoting.IDs, remoting.Target{ID: id})
		must(t, stream.Send(&protoremote.RemoteMessage{MessageType: &protoremote.RemoteMessage_MessageBatch{MessageBatch: batch}}))
	}
	expect(t, got, delivery{Message: "pong", From: "p", Seq: 1, First: true})
	a.expectRefusal(t, remote.ReasonMalformed)
}

func TestCallOfEarlyProtocolIsReported(t *testing.T) {
	a := start(t, nil, "a")
	conn, err := grpc.NewClient("passthrough:///"+a.Addr(), grpc.WithNoProxy(), grpc.WithTransportCredentials(insecure.NewCredentials()))
	must(t, err)
	t.Cleanup(func() { _ = conn.Close() })
	err = conn.Invoke(t.Context(), "/remote.Remoting/Connect", &protoremote.ConnectRequest{}, &protoremote.ConnectResponse{})
	if status.Code(err) != codes.Unimplemented {
		t.Errorf("Connect() = %v, want Unimplemented", err)
	}
	a.expectRefusal(t, remote.ReasonMalformed)
}
