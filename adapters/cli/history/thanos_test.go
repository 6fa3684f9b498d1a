package history_test

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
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

func TestPossibleReplicasAreNamed(t *testing.T) {
	metas, _ := filepath.Glob(filepath.Join(dataDirectory(t), "*", "meta.json"))
	// The first labels go to the first block, and the others to copies of the block with this number.
	f := func(want string, number int, labels ...string) {
		t.Helper()
		bucket := t.TempDir()
		for i, set := range labels {
			source := metas[min(i, number)]
			block := filepath.Join(bucket, fmt.Sprintf("%026d", i))
			meta, err := os.ReadFile(source)
			meta = append([]byte(`{"thanos":{"labels":{`+set+`}},`), meta[1:]...)
			if err := errors.Join(err, os.CopyFS(block, os.DirFS(filepath.Dir(source))),
				os.WriteFile(filepath.Join(block, "meta.json"), meta, 0o600)); err != nil {
				t.Fatal(err)
			}
		}
		r := &receiver{}
		r.mu.stored, r.mu.respond = map[string]uint64{}, func(int) string { return "" }
		code, out, _ := r.run(t, bucket)
		var named []string
		for _, match := range regexp.MustCompile(`replica-label='(\w+)'`).FindAllStringSubmatch(out, -1) {
			named = append(named, match[1])
		}
		if strings.Contains(want, "replica") {
			if code != 1 || len(r.mu.stored) > 0 || !strings.Contains(out, "replica-label="+want) {
				t.Errorf("%v: exit code %d with %d series, %s\nwant a rejection", labels, code, len(r.mu.stored), out)
			}
		} else if code != 0 || strings.Join(named, ",") != want {
			t.Errorf("%v: exit code %d, %s\nwant it to name %q", labels, code, out, want)
		}
	}
	f("r", 0, `"r":"0","site":"eu"`, `"r":"1","site":"eu"`, `"r":"2","site":"eu"`)
	f("prometheus_replica", 0, `"prometheus_replica":"0"`, `"prometheus_replica":"1"`)
	f("", 1, `"replica":"0"`, `"replica":"1"`)
	f("", 0, `"r":"0"`, `"r":"0"`)
	f("", 0, `"r":"0","site":"eu"`, `"r":"1","site":"us"`)
}
