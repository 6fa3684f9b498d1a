package commands

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestImportWithConstantTags(t *testing.T) {
	f := func(content, args string, code int, stored string) {
		t.Helper()
		s := newStore()
		if got, out := s.run(t, content, strings.Fields(args)...); got != code || s.text() != stored {
			t.Errorf("%s: exit code %d, want %d: %s\n got %s\nwant %s", args, got, code, out, s.text(), stored)
		}
	}
	const table, at = "timestamp,value\n1767323045,1\n", "@1767323045=1"
	f(table, write(t, "b.csv", table)+" --metric m --tag s={file}", 0, `m{s="b"}`+at+` m{s="file"}`+at)
	other := write(t, "file.txt", table)
	f(table, other+" --metric m --tag s={file}", 2, "")
	f(table, other+" "+other+" --metric m", 2, "")
	f(table, "missing.csv --metric m", 1, "")
	f(table, "--metric m --tag s=", 2, "")
	f(table, "--metric m --tag s=a --tag s=b", 2, "")
	f("timestamp,value,s\n1767323045,1,own\n", "--metric m --tag s=a", 0, `m{exported_s="own",s="a"}`+at)
	f("timestamp,value,on=1\n1767323045,1,0\n", "--metric m --tag on=1", 0, `m{on\=1="0"}`+at)
	f(`m{le="5"} 1 1767323045`+"\n", "--normalize-bounds --tag s=a", 0, `m{le="5.0",s="a"}`+at)
}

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
	all := strings.Join(sortedKeys(stored), "")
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
		got := strings.Count(strings.Join(sortedKeys(stored), ""), "site eu")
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
