package folder

import (
	"bytes"
	"math/rand/v2"
	"os"
	"syscall"
	"testing"
)

// TestReleaseZeros makes holes in a file of three blocks: one full, one with a few bytes, and one with zeros before
// data.
func TestReleaseZeros(t *testing.T) {
	d := Dir{Path: t.TempDir()}
	want := make([]byte, headerBytes+3*BlockBytes)
	r := rand.New(rand.NewPCG(1, 2))
	for i := range headerBytes + BlockBytes + 100 {
		want[i] = byte(r.IntN(256))
	}
	want[headerBytes+2*BlockBytes+5*pageBytes] = 1
	if err := os.WriteFile(d.File(1), want, FileMode); err != nil {
		t.Fatal(err)
	}
	for range 2 { // The second call finds holes.
		if err := d.ReleaseZeros(1); err != nil {
			t.Fatal(err)
		}
		got, err := os.ReadFile(d.File(1))
		if err != nil || !bytes.Equal(got, want) {
			t.Fatalf("the content has changed, %v", err)
		}
	}
	info, err := os.Stat(d.File(1))
	if err != nil {
		t.Fatal(err)
	}
	const used = headerBytes + BlockBytes + pageBytes + 6*pageBytes
	if stat, is := info.Sys().(*syscall.Stat_t); is && stat.Blocks*512 > used+2*pageBytes {
		t.Errorf("the file takes %d bytes, want %d", stat.Blocks*512, used)
	}
}
