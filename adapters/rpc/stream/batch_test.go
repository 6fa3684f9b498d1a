package stream

import (
	"bytes"
	"testing"

	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/raftmetrics/raftmetrics/adapters/rpc/frame"
	"github.com/raftmetrics/raftmetrics/tests/support/mutate"
)

func sampleBatch(tb testing.TB) []byte {
	tb.Helper()
	var b []byte
	for i := range uint64(3) {
		m := &raftpb.Message{
			Type: raftpb.MsgApp.Enum(), To: proto.Uint64(2), From: proto.Uint64(1), Index: &i,
			Entries: []*raftpb.Entry{{Index: &i, Data: []byte("some data")}},
		}
		var err error
		if b, err = appendMessage(b, i*1000, m); err != nil {
			tb.Fatal(err)
		}
	}
	return b
}

func ignore(uint64, *raftpb.Message) {}

func TestBatchRoundTrip(t *testing.T) {
	var groups []uint64
	n, err := decodeBatch(sampleBatch(t), func(group uint64, m *raftpb.Message) {
		groups = append(groups, group)
		if string(m.GetEntries()[0].GetData()) != "some data" {
			t.Errorf("data=%q", m.GetEntries()[0].GetData())
		}
	})
	if err != nil || n != 3 || groups[2] != 2000 {
		t.Fatalf("n=%d groups=%v, %v", n, groups, err)
	}
}

func TestLocalMessagesAreSkipped(t *testing.T) {
	for _, m := range []*raftpb.Message{
		{Type: raftpb.MessageType(-1).Enum(), From: proto.Uint64(1)},
		{Type: raftpb.MsgHup.Enum(), From: proto.Uint64(1)},
		{Type: raftpb.MsgStorageAppendResp.Enum(), From: proto.Uint64(1)},
		{Type: raftpb.MsgApp.Enum(), From: proto.Uint64(1<<64 - 1)},
	} {
		b, err := appendMessage(nil, 1, m)
		if err != nil {
			t.Fatal(err)
		}
		if n, err := decodeBatch(b, func(uint64, *raftpb.Message) { t.Errorf("%v was passed on", m) }); n != 0 ||
			err != nil {
			t.Errorf("n=%d, %v", n, err)
		}
	}
}

func FuzzBatch(f *testing.F) {
	batch := sampleBatch(f)
	f.Add(batch)
	framed := append(frame.Begin(nil, frame.RaftMessages), batch...)
	frame.Seal(framed)
	f.Add(framed)
	f.Fuzz(func(_ *testing.T, input []byte) {
		r := frame.NewReader(bytes.NewReader(input), raftLimits)
		for {
			_, payload, err := r.Next()
			if err != nil {
				break
			}
			_, _ = decodeBatch(payload, ignore)
		}
		_, _ = decodeBatch(input, ignore) // without the checksum's protection
	})
}

func TestSizeAtMostBoundsTheLargestNumbers(t *testing.T) {
	most, data := proto.Uint64(1<<64-1), make([]byte, 1<<20)
	m := &raftpb.Message{
		Type: raftpb.MsgForgetLeader.Enum(), To: most, From: most, Term: most, LogTerm: most, Index: most,
		Commit: most, Vote: most,
		Reject: new(true), RejectHint: most, Context: data,
	}
	for range 100 {
		if b, err := appendMessage(nil, *most, m); err != nil || len(b) > sizeAtMost(m) {
			t.Fatalf("%d entries take %d bytes, not %d at most: %v", len(m.GetEntries()), len(b), sizeAtMost(m), err)
		}
		m.Entries = append(m.Entries,
			&raftpb.Entry{Type: raftpb.EntryConfChangeV2.Enum(), Term: most, Index: most, Data: data[:1<<15]})
	}
}

func TestMutatedBatches(t *testing.T) {
	framed := append(frame.Begin(nil, frame.RaftMessages), sampleBatch(t)...)
	frame.Seal(framed)
	mutate.Run(t, 200, func(input []byte) {
		_, _, _ = frame.NewReader(bytes.NewReader(input), raftLimits).Next()
		_, _ = decodeBatch(input, ignore)
	}, framed, sampleBatch(t))
}
