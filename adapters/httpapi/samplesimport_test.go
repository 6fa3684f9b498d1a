package httpapi

import (
	"testing"

	"github.com/raftmetrics/raftmetrics/adapters/format/native"
	"github.com/raftmetrics/raftmetrics/domain/merge"
)

func TestGoldenImport(t *testing.T) {
	rg := newRig(t, nil)
	rg.importer.fates = []merge.Fate{merge.Present, merge.Conflict, merge.Added}
	var tr transcript
	f := func(target, note, end string, names ...string) {
		body := []byte(native.Magic)
		for _, name := range names {
			series := storedSeries(t, name, 1, 2, 3)
			body = native.Append(body, series.Run())
		}
		r := request("POST", target, string(body)+end, "Content-Type", native.ContentType)
		tr.add(r, note, rg.do(r))
	}
	f("/samples", "", native.End, "cpu")
	f("/samples?dry_run=true", "", native.End, "cpu")
	f("/samples", "empty", native.End)
	f("/samples", "truncated", "", "cpu")
	f("/samples", "a series twice", native.End, "cpu", "cpu")
	f("/samples", "two metrics", native.End, "cpu", "load")
	f("/import?mode=union", "", native.End, "cpu")
	f("/import?mode=remove", "", native.End, "cpu")
	f("/import?mode=union&copies=2", "without them", native.End, "cpu")
	golden(t, "import.txt", tr.String())
}
