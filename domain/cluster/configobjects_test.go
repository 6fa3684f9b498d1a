package cluster_test

import (
	"bytes"
	"fmt"
	"strconv"
	"strings"
	"testing"

	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// TestConfigObjectLimits checks that objects over a limit are rejected and leave the state unchanged.
func TestConfigObjectLimits(t *testing.T) {
	s := mustFound(t, 1, 1, mustNode(t, "a", cluster.Worker, 1))
	put := func(name string, size int) error {
		return s.PutConfigObject(cluster.ConfigObject{
			Kind: "note", Name: name, Revision: cluster.AnyRevision, Content: bytes.Repeat([]byte{'x'}, size),
		})
	}
	rejected := func(err error, code string) {
		t.Helper()
		if err == nil || fault.From(err).Code() != code {
			t.Errorf("got %v, want %s", err, code)
		}
	}
	for i := range cluster.ConfigObjectsBytesMax / cluster.ConfigObjectBytesMax {
		if err := put(strconv.Itoa(i), cluster.ConfigObjectBytesMax); err != nil {
			t.Fatal(err)
		}
	}
	epoch, older := s.Epoch(), s.Clone()
	rejected(put("0", cluster.ConfigObjectBytesMax+1), "document_too_large")
	rejected(put("one more", 1), "documents_full")
	rejected(put("", 0), "invalid_name")
	rejected(put("a\nb", 0), "invalid_name")
	rejected(put(strings.Repeat("x", cluster.ConfigObjectNameBytesMax+1), 0), "invalid_name")
	if s.Epoch() != epoch || len(s.ConfigObjects()) != 4 {
		t.Fatalf("epoch %d after %d, %d documents", s.Epoch(), epoch, len(s.ConfigObjects()))
	}
	if err := s.DeleteConfigObject("note", "1", cluster.AnyRevision); err != nil {
		t.Fatal(err)
	}
	for i := len(s.ConfigObjects()); i < cluster.ConfigObjectsMax; i++ {
		if err := put(fmt.Sprint("small", i), 0); err != nil {
			t.Fatal(err)
		}
	}
	rejected(put("too many", 0), "documents_full")
	if len(older.ConfigObjects()) != 4 {
		t.Fatal("a copy of the state has changed")
	}
}
