package rpc

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"github.com/rs/zerolog"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protopath"
	"google.golang.org/protobuf/reflect/protorange"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/testing/protocmp"

	"github.com/raftmetrics/raftmetrics/adapters/rpc/link"
	"github.com/raftmetrics/raftmetrics/adapters/rpc/workerpb"
)

// TestEveryFieldRoundTrips sends each call of worker.proto to a Server whose node is a Client, so that both request and
// response are decoded and encoded again. They must arrive unchanged, and every field must have been set in one of them.
func TestEveryFieldRoundTrips(t *testing.T) {
	file := workerpb.File_adapters_rpc_workerpb_worker_proto
	wasSet := map[protoreflect.FullName]bool{
		"raftmetrics.worker.v1.SweepTable.too_large": true, // is decoded as an error
		"raftmetrics.worker.v1.Details.sums":         true, // is for further measures, of which there is none
	}
	methods := file.Services().Get(0).Methods()
	for i := range methods.Len() {
		method := methods.Get(i)
		for _, sent := range examplesOf(t, method) {
			if diff := cmp.Diff(sent, relay(t, method, sent), protocmp.Transform(), cmpopts.EquateNaNs()); diff != "" {
				t.Errorf("%s (-sent +received):\n%s", method.Name(), diff)
				break
			}
			noteFields(t, sent.Request, wasSet)
			noteFields(t, sent.Response, wasSet)
		}
	}
	for i := range file.Messages().Len() {
		fields := file.Messages().Get(i).Fields()
		for k := range fields.Len() {
			if name := fields.Get(k).FullName(); !wasSet[name] {
				t.Errorf("no example sets %s; see examplesOf", name)
			}
		}
	}
}

func noteFields(t *testing.T, m proto.Message, wasSet map[protoreflect.FullName]bool) {
	t.Helper()
	noError(t, protorange.Range(m.ProtoReflect(), func(path protopath.Values) error {
		if field := path.Index(-1).Step.FieldDescriptor(); field != nil {
			wasSet[field.FullName()] = true
		}
		return nil
	}))
}

// exchange is the messages of one call.
type exchange struct{ Request, Response proto.Message }

// relay returns the request as it has left the Client, and the response as it has left the Server.
func relay(t *testing.T, method protoreflect.MethodDescriptor, sent exchange) exchange {
	t.Helper()
	format := wireFormat{isStream: method.IsStreamingServer()}
	response := append(format.encode(t, sent.Response), format.trailer()...)
	forwarded := make(chan []byte, 1)
	far := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body) // A part fails the comparison.
		forwarded <- body
		w.Header().Set("Content-Type", format.contentType())
		w.Write(response)
	}))
	far.Config.Protocols = unencryptedHTTP2()
	far.Start()
	defer far.Close()

	sender := senderOfExamples(t)
	client := NewClient(sender.ID(), func(context.Context, link.Purpose) (net.Conn, error) {
		return net.Dial("tcp", far.Listener.Addr().String())
	})
	defer client.Close()

	ctx := context.WithValue(t.Context(), peerKey{}, link.Peer{Node: sender})
	path := fmt.Sprintf("/%s/%s", method.Parent().FullName(), method.Name())
	body := bytes.NewReader(format.encode(t, sent.Request))
	request := httptest.NewRequestWithContext(ctx, http.MethodPost, path, body)
	request.Header.Set("Content-Type", format.contentType())
	returned := httptest.NewRecorder()
	NewServer(client, nil, zerolog.Nop()).http.Handler.ServeHTTP(returned, request)
	returnedBody, isWhole := bytes.CutSuffix(returned.Body.Bytes(), format.trailer())
	if returned.Code != http.StatusOK || !isWhole || len(forwarded) == 0 {
		t.Fatalf("%s: %d %q\n%v", method.Name(), returned.Code, returned.Body, sent)
	}
	return exchange{
		Request:  format.decode(t, <-forwarded, method.Input()),
		Response: format.decode(t, returnedBody, method.Output()),
	}
}

// wireFormat is the body of a call in the Connect protocol. In a stream, flags and a length precede each message.
type wireFormat struct{ isStream bool }

const streamPrefixBytes = 5

func (f wireFormat) contentType() string {
	if f.isStream {
		return "application/connect+proto"
	}
	return "application/proto"
}

// trailer returns the end of a successful response.
func (f wireFormat) trailer() []byte {
	if f.isStream {
		return []byte("\x02\x00\x00\x00\x02{}")
	}
	return nil
}

func (f wireFormat) encode(t *testing.T, m proto.Message) []byte {
	t.Helper()
	body, err := proto.Marshal(m)
	noError(t, err)
	if f.isStream {
		return append(binary.BigEndian.AppendUint32([]byte{0}, uint32(len(body))), body...)
	}
	return body
}

func (f wireFormat) decode(t *testing.T, body []byte, kind protoreflect.MessageDescriptor) proto.Message {
	t.Helper()
	if f.isStream {
		body = body[streamPrefixBytes:]
	}
	m := newMessage(t, kind).Interface()
	noError(t, proto.Unmarshal(body, m))
	return m
}

func noError(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
