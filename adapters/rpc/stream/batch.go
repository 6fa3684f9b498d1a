package stream

import (
	"encoding/binary"
	"fmt"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/raftmetrics/raftmetrics/adapters/rpc/frame"
)

// A RaftMessages frame holds a sequence of messages, each encoded as Raft group (uvarint), length (uvarint) and
// protobuf. The payload of a Ping is any 8 bytes, which the Pong echoes.
const (
	// batchBytesMax bounds the frames that a receiver accepts. It must fit the largest message that raft produces.
	batchBytesMax = 80 << 20
	pingBytes     = 8
)

var raftLimits = frame.Limits{frame.RaftMessages: batchBytesMax, frame.Ping: pingBytes, frame.Pong: pingBytes}

// sizeAtMost returns an upper bound for the size of a message in a batch. It is faster than proto.Size, and the bounds
// can be added when messages are coalesced.
func sizeAtMost(m *raftpb.Message) int {
	const messageBytes, entryBytes = 128, 32 // overhead without data
	size := messageBytes + len(m.GetContext())
	for _, e := range m.GetEntries() {
		size += entryBytes + len(e.GetData())
	}
	if snapshot := m.GetSnapshot(); snapshot != nil {
		size += proto.Size(snapshot)
	}
	return size
}

// appendMessage adds a message to a batch's payload.
func appendMessage(b []byte, group uint64, m *raftpb.Message) ([]byte, error) {
	b = binary.AppendUvarint(b, group)
	b = binary.AppendUvarint(b, uint64(proto.Size(m)))
	b, err := proto.MarshalOptions{UseCachedSize: true}.MarshalAppend(b, m)
	if err != nil {
		return b, fmt.Errorf("encode message: %w", err)
	}
	return b, nil
}

// decodeBatch passes each message of a batch's payload to receive and returns their number. It skips node-local message
// types, which raft would mistake for its own, and negative ones, on which it would panic.
func decodeBatch(payload []byte, receive func(group uint64, m *raftpb.Message)) (int, error) {
	count := 0
	for len(payload) > 0 {
		group, n := binary.Uvarint(payload)
		if n <= 0 {
			return count, fmt.Errorf("decode batch: group: %w", frame.ErrInvalid)
		}
		payload = payload[n:]
		size, n := binary.Uvarint(payload)
		if n <= 0 || size > uint64(len(payload)-n) {
			return count, fmt.Errorf("decode batch: length: %w", frame.ErrInvalid)
		}
		m := &raftpb.Message{}
		if err := proto.Unmarshal(payload[n:n+int(size)], m); err != nil {
			return count, fmt.Errorf("decode batch: message: %w", frame.ErrInvalid)
		}
		payload = payload[n+int(size):]
		if m.GetType() < 0 || raft.IsLocalMsg(m.GetType()) || raft.IsLocalMsgTarget(m.GetFrom()) {
			continue
		}
		count++
		receive(group, m)
	}
	return count, nil
}
