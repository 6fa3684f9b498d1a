package httpapi

import (
	"context"
	"io"
	"maps"
	"net/http/httptest"
	"runtime"
	"strings"
	"testing"

	"github.com/klauspost/compress/snappy"
	"go.uber.org/mock/gomock"

	"github.com/raftmetrics/raftmetrics/adapters/httpapi/response"
	"github.com/raftmetrics/raftmetrics/domain/shard"
)

// TestGoldenProtocols covers the successful exchanges whose request or response is binary. "…" replaces the binary
// content.
func TestGoldenProtocols(t *testing.T) {
	rg := newRig(t, nil)
	rg.acceptWrites()
	rg.storage.EXPECT().WriteBackup(gomock.Any(), gomock.Any()).
		DoAndReturn(func(_ context.Context, to io.Writer) error {
			_, err := io.WriteString(to, "an archive")
			return err
		})
	var tr transcript
	f := func(method, target, body string, headers ...string) {
		r := request(method, target, body, headers...)
		w := rg.do(r)
		shown := httptest.NewRecorder()
		maps.Copy(shown.Header(), w.Header())
		shown.WriteHeader(w.Code)
		if text := w.Body.String(); strings.HasPrefix(w.Header().Get("Content-Type"), response.ContentTypeJSON) {
			shown.Body.WriteString(strings.ReplaceAll(text, runtime.Version(), "go…"))
		} else if text != "" {
			shown.Body.WriteString("…")
		}
		tr.add(r, strings.Join(headers, " "), shown)
	}
	message, err := writeOf(1).Marshal()
	if err != nil {
		t.Fatal(err)
	}
	f("POST", "/api/v1/write", string(snappy.Encode(nil, message)), "Content-Type", contentTypeWrite2)
	for _, path := range []string{"/v1/metrics", "/api/v1/otlp/v1/metrics"} {
		f("POST", path, gaugeJSON, "Content-Type", response.ContentTypeJSON)
		f("POST", path, "", "Content-Type", "application/x-protobuf")
	}
	f("POST", pathExport, "\x00\x00\x00\x00\x00", "Content-Type", "application/grpc")
	f("POST", "/api/v2/write?org=o&bucket=b&precision=ms", "m a=1 1722513600000")
	f("GET", "/api/v1/status/buildinfo", "")
	f("GET", "/cluster/backup", "")
	base := shard.Base{Sealed: shard.SealedSet{{}: true}, Nodes: map[shard.ID]string{1: "a"}}
	rg.storage.EXPECT().WriteIncrement(gomock.Any(), base, gomock.Any()).
		DoAndReturn(func(_ context.Context, _ shard.Base, to io.Writer) error {
			_, err := io.WriteString(to, "increment")
			return err
		})
	f("POST", "/cluster/backup/increment", `{"sealed":["`+shard.SealedFile{}.Name()+`"],"nodes":{"1":"a"}}`)
	f("POST", "/cluster/backup/increment", `{"sealed":["a"]}`)
	f("POST", "/cluster/backup/increment", `[]`)
	f("GET", "/debug/pprof/heap", "")
	golden(t, "protocols.txt", tr.String())
}
