package history_test

import (
	"errors"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func TestImportOfThanosBlocks(t *testing.T) {
	path := dataDirectory(t)
	metas, err := filepath.Glob(filepath.Join(path, "*", "meta.json"))
	if err != nil || len(metas) < 2 {
		t.Fatal(metas, err)
	}
	for i, thanos := range []string{`"labels":{"site":"eu","__shard__":"1"}`, `"downsample":{"resolution":300000}`} {
		text, err := os.ReadFile(metas[i])
		if err == nil {
			err = os.WriteFile(metas[i], append([]byte(`{"thanos":{`+thanos+`},`), text[1:]...), 0o600)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	r := &receiver{}
	r.mu.stored, r.mu.respond = map[string]uint64{}, func(int) string { return "" }
	code, out, stored := r.run(t, path, "--tag", "from=old")
	if code != 0 || !strings.Contains(out, "skipped 1 downsampled block") {
		t.Errorf("exit code %d: %s", code, out)
	}
	all := strings.Join(slices.Sorted(maps.Keys(stored)), "")
	for label, want := range map[string]int{"site eu": 120, "from old": len(stored), "__shard__": 0} {
		if got := strings.Count(all, label); got != want {
			t.Errorf("%d samples have %s, want %d", got, label, want)
		}
	}
}

func TestImportOfABucketAndItsPrometheus(t *testing.T) {
	local, bucket := dataDirectory(t), t.TempDir()
	metas, _ := filepath.Glob(filepath.Join(local, "*", "meta.json"))
	block := filepath.Base(filepath.Dir(metas[0]))
	meta, err := os.ReadFile(metas[0])
	if err := errors.Join(err,
		os.CopyFS(filepath.Join(bucket, block), os.DirFS(filepath.Join(local, block))),
		os.WriteFile(filepath.Join(bucket, block, "meta.json"),
			append([]byte(`{"thanos":{"labels":{"site":"eu"}},`), meta[1:]...), 0o600),
		os.WriteFile(filepath.Join(local, "thanos.shipper.json"), []byte(`{"uploaded":["`+block+`"]}`), 0o600),
	); err != nil {
		t.Fatal(err)
	}
	f := func(want string, labeled int, paths ...string) {
		t.Helper()
		r := &receiver{}
		r.mu.stored, r.mu.respond = map[string]uint64{}, func(int) string { return "" }
		code, out, stored := r.run(t, paths...)
		got := strings.Count(strings.Join(slices.Sorted(maps.Keys(stored)), ""), "site eu")
		if code != 0 || len(stored) != 540 || got != labeled || !strings.Contains(out, want) {
			t.Errorf(
				"exit code %d, %d of %d samples have the label, want %d of 540\n%s",
				code,
				got,
				len(stored),
				labeled,
				out,
			)
		}
	}
	f("skipped "+block, 540, bucket, local)
	f("skipped "+block, 540, local, bucket)
	f("give the labels with --tag", 0, local)
}
