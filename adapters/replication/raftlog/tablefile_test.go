package raftlog

import (
	"bytes"
	"math/rand/v2"
	"syscall"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// tightFile takes only a part of each third write.
type tightFile struct {
	vfs.File
	data           []byte
	writes, synced int
}

func (f *tightFile) Write(p []byte) (int, error) {
	if f.writes++; f.writes%3 == 0 {
		f.data = append(f.data, p[:len(p)/2]...)
		return len(p) / 2, syscall.ENOSPC
	}
	f.data = append(f.data, p...)
	return len(p), nil
}

func (f *tightFile) SyncData() error { f.synced = len(f.data); return nil }

func TestTableFileGoesOnAfterAFullDisk(t *testing.T) {
	const seed, blocks = 1, 500
	random := rand.New(rand.NewPCG(seed, 0))
	disk := &tightFile{}
	table := &tableFile{File: disk}
	var want []byte
	for i := range blocks {
		block := bytes.Repeat([]byte{byte(i)}, random.IntN(2*blockBytes))
		if i%100 == 50 {
			block = bytes.Repeat([]byte{byte(i), 1, 2}, tableWriteBytes)
		}
		want = append(want, block...)
		for tries := 0; len(block) > 0 && tries < 3; tries++ {
			n, _ := table.Write(block)
			block = block[n:]
		}
	}
	if table.SyncData() != nil {
		if err := table.SyncData(); err != nil {
			t.Fatal(err)
		}
	}
	if !bytes.Equal(disk.data, want) || disk.synced != len(want) || disk.writes > blocks/5 {
		t.Errorf("seed %d: %d bytes, %d of them synced, in %d writes; want the %d in order", seed, len(disk.data), disk.synced, disk.writes, len(want))
	}
}
