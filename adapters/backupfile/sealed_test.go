package backupfile

import (
	"archive/tar"
	"bytes"
	"crypto/sha256"
	"io"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

var sealedContents = []string{strings.Repeat("January ", 100), "February"}

// withSealed is sample with sealed files in its first shard, and its tar file.
func withSealed(t *testing.T, contents []string) (b outbound.Backup, data []string, file []byte) {
	t.Helper()
	b, data = sample(t)
	for _, content := range contents {
		b.Shards[0].Sealed = append(b.Shards[0].Sealed,
			shard.SealedFile{SHA256: sha256.Sum256([]byte(content)), Bytes: int64(len(content))})
	}
	data[0] = strings.Join(contents, "") + data[0]
	var to bytes.Buffer
	w := NewWriter(&to)
	for i, s := range b.Shards {
		if err := w.WriteShard(s, strings.NewReader(data[i])); err != nil {
			t.Fatal(err)
		}
	}
	if err := w.Finish(b); err != nil {
		t.Fatal(err)
	}
	return b, data, to.Bytes()
}

func TestSealedFilesPrecedeTheirHead(t *testing.T) {
	b, _, file := withSealed(t, sealedContents)
	var names []string
	contents := map[string][]byte{}
	if err := eachFile(bytes.NewReader(file), func(h *tar.Header, data io.Reader) (err error) {
		names = append(names, h.Name)
		contents[h.Name], err = io.ReadAll(data)
		return err
	}); err != nil {
		t.Fatal(err)
	}
	sealed := b.Shards[0].Sealed
	want := []string{
		"shards/0/" + sealed[0].Name(), "shards/0/" + sealed[1].Name(), "shards/0.duckdb", "shards/1.duckdb",
		"manifest.json", "SHA256SUMS",
	}
	if !slices.Equal(names, want) || !bytes.Contains(contents[manifestName], []byte(`"format": 4,`)) {
		t.Fatalf("the files are %q, want %q; the manifest is\n%s", names, want, contents[manifestName])
	}
	var sums strings.Builder
	for _, name := range names[:len(names)-1] {
		sums.WriteString(sumLine(name, sha256.Sum256(contents[name])))
	}
	if got := string(contents[sumsName]); got != sums.String() {
		t.Errorf("the checksums are\n%swant\n%s", got, &sums)
	}
}

func TestSealedFilesAreReadBack(t *testing.T) {
	many := make([]string, 10_000)
	for i := range many {
		many[i] = strconv.Itoa(i)
	}
	for _, contents := range [][]string{sealedContents, many} {
		want, data, file := withSealed(t, contents)
		got, read, err := readAll(file)
		if err != nil || !reflect.DeepEqual(got, want) || !slices.Equal(read, data) {
			t.Errorf("%d sealed files are not read as they were written: %v", len(contents), err)
		}
		var sizes []int
		got, mismatched, err := Check(bytes.NewReader(file), func(_ shard.ID, bytes int64) {
			sizes = append(sizes, int(bytes))
		})
		if err != nil || mismatched != nil || !reflect.DeepEqual(got, want) ||
			!slices.Equal(sizes, []int{len(data[0]), len(data[1])}) {
			t.Errorf(
				"check of %d sealed files: shards of %v bytes, wrong %v, %v",
				len(contents),
				sizes,
				mismatched,
				err,
			)
		}
	}
}

func TestUnreadSealedFilesAreSkipped(t *testing.T) {
	_, data, file := withSealed(t, sealedContents)
	r, err := Open(bytes.NewReader(file))
	if err != nil {
		t.Fatal(err)
	}
	var last []byte
	err = r.EachShard(func(s outbound.BackupShard, from io.Reader) (err error) {
		if s.Shard == 1 {
			last, err = io.ReadAll(from)
		}
		return err
	})
	if err != nil || string(last) != data[1] {
		t.Errorf("the second shard is %q, %v, want %q", last, err, data[1])
	}
}

func TestDamagedSealedFileIsDetected(t *testing.T) {
	b, data, file := withSealed(t, sealedContents)
	for _, content := range sealedContents {
		damaged := bytes.Clone(file)
		damaged[bytes.Index(file, []byte(content))] ^= 1
		if _, _, err := readAll(damaged); fault.KindOf(err) != fault.Corrupt {
			t.Errorf("a changed byte in %.10q: %v, want Corrupt", content, err)
		}
		_, mismatched, err := Check(bytes.NewReader(damaged), func(shard.ID, int64) {})
		if err != nil || !slices.Equal(mismatched, []shard.ID{0}) {
			t.Errorf("a changed byte in %.10q: wrong %v, %v, want shard 0", content, mismatched, err)
		}
	}
	for n := 0; n <= bytes.Index(file, []byte(sumsName)); n += 97 {
		_, _, errRead := readAll(file[:n])
		_, _, errCheck := Check(bytes.NewReader(file[:n]), func(shard.ID, int64) {})
		if fault.KindOf(errRead) != fault.Corrupt || fault.KindOf(errCheck) != fault.Corrupt {
			t.Fatalf("%d of %d bytes: %v and %v, want Corrupt", n, len(file), errRead, errCheck)
		}
	}
	err := NewWriter(io.Discard).WriteShard(b.Shards[0], strings.NewReader("j"+data[0][1:]))
	if fault.KindOf(err) != fault.Corrupt {
		t.Errorf("a decayed sealed file was written: %v", err)
	}
}
