package remoting

import (
	"errors"
	"fmt"
	"unicode/utf8"

	"github.com/asynkron/protoactor-go/actor"
	protoremote "github.com/asynkron/protoactor-go/remote"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/known/emptypb"
)

// A user's module chooses the version of protoactor-go, so the fields whose Go name or type differs
// between versions are reached only by number.
const (
	fieldBatch    = 1 // of RemoteMessage
	fieldTargets  = 2 // of MessageBatch
	fieldSystemID = 1 // of ServerConnection: SystemId or MemberId
)

// ErrMalformed means that a peer's message could not be decoded.
var ErrMalformed = errors.New("cannot decode the remoting message; check the peer's version of protoactor-go")

// Form is the encoding of a batch's targets.
type Form int

// The forms of a batch.
const (
	PIDs Form = iota // Failshut nodes, and protoactor-go before August 2025
	IDs              // later versions: strings without an address
)

// Target is the destination of a message. Address is not transmitted in the form IDs.
type Target struct{ Address, ID string }

// Frame holds what a decoded RemoteMessage does not.
type Frame struct {
	Targets []Target // of its batch
	Form    Form     // PIDs if there are no targets
	Size    int      // of the encoded message, in bytes
}

// Receive reads the next message of a gRPC server stream, and decodes it like Unmarshal.
func Receive(stream interface{ RecvMsg(m any) error }, m proto.Message) (Frame, error) {
	var raw emptypb.Empty // keeps every field undecoded
	err := stream.RecvMsg(&raw)
	if status.Code(err) == codes.Internal {
		err = fmt.Errorf("%w: %w", ErrMalformed, err)
	}
	if err != nil {
		return Frame{}, err
	}
	return Unmarshal(raw.ProtoReflect().GetUnknown(), m)
}

// Unmarshal decodes a RemoteMessage into m, except for the targets of its batch, which it returns.
// It accepts either form. Its errors wrap ErrMalformed.
func Unmarshal(data []byte, m proto.Message) (Frame, error) {
	f := Frame{Size: len(data)}
	rest, err := rewrite(data, fieldBatch, func(out, batch []byte) ([]byte, error) {
		batch, err := rewrite(batch, fieldTargets, func(out, target []byte) ([]byte, error) { return out, f.add(target) })
		return appendField(out, fieldBatch, batch), err
	})
	if err == nil {
		err = proto.Unmarshal(rest, m)
	}
	if r, ok := m.(*protoremote.RemoteMessage); ok && err == nil && len(data) > 0 && r.GetMessageType() == nil {
		err = errors.New("unknown message type")
	}
	if err != nil {
		return Frame{}, fmt.Errorf("%w: %w", ErrMalformed, err)
	}
	return f, nil
}

// add decodes one target. An encoded PID starts with the tag of its address or ID. Both are control
// characters, which is the only test: an ID such as "hi" is also a valid protobuf message.
func (f *Frame) add(data []byte) error {
	var pid actor.PID
	form := IDs
	switch {
	case len(data) > 0 && (data[0] == 0x0a || data[0] == 0x12):
		form = PIDs
		if err := proto.Unmarshal(data, &pid); err != nil {
			return fmt.Errorf("target %.64q: %w", data, err)
		}
	case utf8.Valid(data):
		pid.Id = string(data)
	default:
		return fmt.Errorf("target %.64q is neither a PID nor an ID", data)
	}
	if len(f.Targets) > 0 && form != f.Form {
		return errors.New("the batch has both PIDs and IDs as targets")
	}
	f.Targets, f.Form = append(f.Targets, Target{pid.GetAddress(), pid.GetId()}), form
	return nil
}

// rewrite copies an encoded message. In place of each length-delimited field with the given number,
// it puts what replace appends to out.
func rewrite(data []byte, field protowire.Number, replace func(out, value []byte) ([]byte, error)) (out []byte, err error) {
	out = make([]byte, 0, len(data))
	for len(data) > 0 && err == nil {
		number, kind, size := protowire.ConsumeField(data)
		switch {
		case size < 0:
			return nil, protowire.ParseError(size)
		case number == field && kind == protowire.BytesType:
			_, _, tag := protowire.ConsumeTag(data)
			value, _ := protowire.ConsumeBytes(data[tag:])
			out, err = replace(out, value)
		default:
			out = append(out, data[:size]...)
		}
		data = data[size:]
	}
	return out, err
}

func appendField(out []byte, field protowire.Number, value []byte) []byte {
	return protowire.AppendBytes(protowire.AppendTag(out, field, protowire.BytesType), value)
}

// SetTargets sets the targets of an outgoing MessageBatch. They are stored as unknown fields, so
// they are visible only in its encoding.
func SetTargets(batch proto.Message, form Form, targets ...Target) {
	var fields []byte
	for _, t := range targets {
		value := []byte(t.ID)
		if form == PIDs {
			value = appendField(appendField(nil, 1, []byte(t.Address)), 2, value)
		}
		fields = appendField(fields, fieldTargets, value)
	}
	batch.ProtoReflect().SetUnknown(fields)
}

// Probe returns a RemoteMessage that delivers nothing and reveals a peer's form. Its one target is
// a valid PID but invalid UTF-8, so a peer that reads IDs ends the stream with codes.Internal.
func Probe() proto.Message {
	batch := &protoremote.MessageBatch{}
	pid := []byte{0x0a, 0x00, 0x18, 0x80, 0x01} // no address, and request ID 128
	batch.ProtoReflect().SetUnknown(appendField(nil, fieldTargets, pid))
	return &protoremote.RemoteMessage{MessageType: &protoremote.RemoteMessage_MessageBatch{MessageBatch: batch}}
}

// Hello returns the RemoteMessage that opens a stream.
func Hello(systemID, address string) proto.Message {
	c := &protoremote.ServerConnection{Address: address}
	m := c.ProtoReflect()
	m.Set(m.Descriptor().Fields().ByNumber(fieldSystemID), protoreflect.ValueOfString(systemID))
	return &protoremote.RemoteMessage{MessageType: &protoremote.RemoteMessage_ConnectRequest{
		ConnectRequest: &protoremote.ConnectRequest{ConnectionType: &protoremote.ConnectRequest_ServerConnection{ServerConnection: c}},
	}}
}

// SystemID returns the actor system's ID in a ServerConnection, which may be a nil pointer.
func SystemID(connection proto.Message) string {
	m := connection.ProtoReflect()
	return m.Get(m.Descriptor().Fields().ByNumber(fieldSystemID)).String()
}
