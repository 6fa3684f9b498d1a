package hostile

import (
	"bytes"
	"compress/gzip"
	"encoding/binary"
	"net/http"
	"testing"
)

// TestSmallBodiesOfLargeContent sends a few bytes that say, or decompress to, far more than a body may have.
func TestSmallBodiesOfLargeContent(t *testing.T) {
	_, c := start(t)
	var zeros bytes.Buffer
	z := gzip.NewWriter(&zeros)
	for range 80 { // MiB; OpenTelemetry may send 64
		if _, err := z.Write(make([]byte, 1<<20)); err != nil {
			t.Fatal(err)
		}
	}
	if err := z.Close(); err != nil {
		t.Fatal(err)
	}
	const protobuf = "application/x-protobuf"
	announced := string(binary.AppendUvarint(nil, 1<<32-1)) + "x"
	expect(t, c, http.StatusRequestEntityTooLarge, "POST", "/api/v1/write", announced, "Content-Type", protobuf,
		"Content-Encoding", "snappy")
	expect(t, c, http.StatusRequestEntityTooLarge, "POST", "/v1/metrics", zeros.String(), "Content-Type", protobuf,
		"Content-Encoding", "gzip")
	expect(t, c, http.StatusRequestEntityTooLarge, "POST", "/write", zeros.String(), "Content-Encoding", "gzip")
	expect(t, c, http.StatusCreated, "POST", "/metrics", `{"metric_name":"m","value":1}`)
}
