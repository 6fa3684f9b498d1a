package frame_test

import (
	"bytes"
	"testing"

	"github.com/raftmetrics/raftmetrics/adapters/rpc/frame"
)

var limits = frame.Limits{frame.Ping: 16, frame.SnapshotChunk: 1 << 20}

func framed(kind frame.Kind, payload []byte) []byte {
	b := append(frame.Begin(nil, kind), payload...)
	frame.Seal(b)
	return b
}

func TestRoundTrip(t *testing.T) {
	large := bytes.Repeat([]byte("0123456789abcdef"), 1<<16)
	sent := []struct {
		kind    frame.Kind
		payload []byte
	}{{frame.Ping, []byte("ping")}, {frame.SnapshotChunk, large}, {frame.Ping, nil}, {frame.SnapshotChunk, large[1:]}}
	var all []byte
	for _, s := range sent {
		all = append(all, framed(s.kind, s.payload)...)
	}
	r := frame.NewReader(bytes.NewReader(all), limits)
	for i, want := range sent {
		kind, payload, err := r.Next()
		if err != nil || kind != want.kind || !bytes.Equal(payload, want.payload) {
			t.Fatalf("frame %d: kind=%d of %d bytes, %v; want kind %d of %d", i, kind, len(payload), err, want.kind,
				len(want.payload))
		}
	}
	if _, _, err := r.Next(); err == nil {
		t.Error("a frame after the last")
	}
}

// TestCorruptFrameIsRejected flips every bit and truncates at every byte.
func TestCorruptFrameIsRejected(t *testing.T) {
	whole := framed(frame.Ping, []byte("some payload"))
	for bit := range len(whole) * 8 {
		changed := bytes.Clone(whole)
		changed[bit/8] ^= 1 << (bit % 8)
		if _, _, err := frame.NewReader(bytes.NewReader(changed), limits).Next(); err == nil {
			t.Errorf("bit %d flipped: accepted", bit)
		}
	}
	for n := range whole {
		if _, _, err := frame.NewReader(bytes.NewReader(whole[:n]), limits).Next(); err == nil {
			t.Errorf("cut to %d bytes: accepted", n)
		}
	}
}

func TestLimitsAreEnforced(t *testing.T) {
	for what, sent := range map[string][]byte{
		"too large":       framed(frame.Ping, make([]byte, 17)),
		"of another kind": framed(frame.Pong, nil),
	} {
		if _, _, err := frame.NewReader(bytes.NewReader(sent), limits).Next(); err == nil {
			t.Errorf("a frame %s was accepted", what)
		}
	}
}

// recordingReader records the largest buffer that is passed to Read.
type recordingReader struct {
	bytes.Reader
	largest int
}

func (g *recordingReader) Read(b []byte) (int, error) {
	g.largest = max(g.largest, len(b))
	return g.Reader.Read(b)
}

// TestMemoryGrowsWithTheBytes sends only the header of a large frame.
func TestMemoryGrowsWithTheBytes(t *testing.T) {
	from := &recordingReader{}
	from.Reset(framed(frame.SnapshotChunk, make([]byte, 64<<20))[:frame.HeaderBytes])
	if _, _, err := frame.NewReader(from, frame.Limits{frame.SnapshotChunk: 64 << 20}).Next(); err == nil {
		t.Error("a frame without its payload was accepted")
	}
	if from.largest == 0 || from.largest > 1<<20 {
		t.Errorf("the header alone made the reader allocate %d bytes", from.largest)
	}
}
