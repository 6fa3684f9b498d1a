package backupfile_test

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/backupfile"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

var errKilled = fault.New(fault.Unavailable, outbound.CodeObjectStore, "killed")

// memoryStore is an object store whose calls can be intercepted, and whose listing can lag.
type memoryStore struct {
	objects map[string][]byte
	listing map[string][]byte // if set, what List shows
	before  func(verb, name string) error
}

func (s *memoryStore) intercept(verb, name string) error {
	if s.before == nil {
		return nil
	}
	return s.before(verb, name)
}

func (*memoryStore) URL() string { return "memory:" }

func (*memoryStore) Init(context.Context) error { return nil }

func (s *memoryStore) Create(_ context.Context, name string, write func(io.Writer) error) error {
	if err := s.intercept("create", name); err != nil {
		return err
	}
	if _, taken := s.objects[name]; taken {
		return fault.New(fault.Conflict, outbound.CodeObjectExists, name)
	}
	var content bytes.Buffer
	if err := write(&content); err != nil {
		return err
	}
	s.objects[name] = content.Bytes()
	return s.intercept("created", name)
}

func (s *memoryStore) Open(_ context.Context, name string) (io.ReadCloser, error) {
	if err := s.intercept("open", name); err != nil {
		return nil, err
	}
	content, ok := s.objects[name]
	if !ok {
		return nil, fault.New(fault.NotFound, outbound.CodeObjectMissing, name)
	}
	return io.NopCloser(bytes.NewReader(content)), nil
}

func (s *memoryStore) List(_ context.Context, prefix string, visit func(outbound.ObjectInfo) error) error {
	err := s.intercept("list", prefix)
	shown := s.listing
	if shown == nil {
		shown = s.objects
	}
	for name, content := range shown {
		if err == nil && strings.HasPrefix(name, prefix) {
			err = visit(outbound.ObjectInfo{Name: name, Bytes: int64(len(content))})
		}
	}
	return err
}

func (s *memoryStore) Delete(_ context.Context, name string) error {
	err := s.intercept("delete", name)
	if err == nil {
		delete(s.objects, name)
	}
	return err
}

// folderRig backs up a cluster of one shard. Each of its sealed files is one letter.
type folderRig struct {
	*memoryStore
	t      *testing.T
	folder backupfile.Folder
	now    time.Time
	head   string   // if empty, each backup has another
	data   []string // of the shard in each attempt, by its index
	sent   string   // the sealed files of the last attempt
}

func newFolderRig(t *testing.T) *folderRig {
	t.Helper()
	store := &memoryStore{objects: map[string][]byte{}}
	return &folderRig{
		memoryStore: store, t: t, now: time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC),
		folder: backupfile.Folder{Store: store, Owner: backupfile.Owner{ClusterID: "c1", Node: "n"}},
	}
}

func letterFile(letter rune) shard.SealedFile {
	return shard.SealedFile{SHA256: sha256.Sum256([]byte{byte(letter)}), Bytes: 1}
}

func letterObject(letter rune) string { return "raftmetrics-c1-n/files/" + letterFile(letter).Name() }

// try makes a backup as the command does, and keeps two.
func (r *folderRig) try(sealed string) (outbound.AddedBackup, error) {
	r.now = r.now.Add(time.Hour)
	head := cmp.Or(r.head, "head "+strconv.Itoa(len(r.data)))
	s := outbound.BackupShard{
		Node: "n", Index: uint64(len(r.data)), Bytes: int64(len(head)), SHA256: sha256.Sum256([]byte(head)),
	}
	r.data = append(r.data, sealed+head)
	return r.folder.Add(r.t.Context(), r.now, 2, func(base shard.Base, to outbound.BackupWriter) error {
		r.sent = ""
		for _, letter := range sealed {
			s.Sealed = append(s.Sealed, letterFile(letter))
			if !base.Sealed[letterFile(letter).SHA256] {
				r.sent += string(letter)
			}
		}
		var stream bytes.Buffer
		w := backupfile.Format{}.NewIncrementWriter(&stream, base.Sealed)
		placement, err := shard.NewMap(1, 1)
		b := outbound.Backup{ClusterID: r.folder.ClusterID, Placement: placement, Shards: []outbound.BackupShard{s}}
		if err := errors.Join(err, w.WriteShard(s, strings.NewReader(r.sent+head)), w.Finish(b)); err != nil {
			r.t.Fatal(err)
		}
		return backupfile.CopyIncrement(to, &stream, func(shard.ID, int64) {})
	})
}

// add makes backups that must succeed, and returns the last.
func (r *folderRig) add(sealed ...string) (added outbound.AddedBackup) {
	r.t.Helper()
	for _, files := range sealed {
		var err error
		if added, err = r.try(files); err != nil {
			r.t.Fatal(err)
		}
	}
	return added
}

// names returns the objects with a part in their names.
func (r *folderRig) names(part string) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(r.objects)), func(name string) bool {
		return !strings.Contains(name, part)
	})
}

// restoreAll checks that every manifest gives the data of its attempt, and returns those attempts, ascending.
func (r *folderRig) restoreAll() (attempts []int) {
	r.t.Helper()
	for _, name := range r.names(".json") {
		stored, err := backupfile.OpenIncremental(r.t.Context(), &memoryStore{objects: r.objects}, name)
		if err != nil {
			r.t.Fatal(err)
		}
		if err := stored.Reader(r.t.Context()).EachShard(func(s outbound.BackupShard, data io.Reader) error {
			attempts = append(attempts, int(s.Index))
			got, err := io.ReadAll(data)
			if err == nil && (string(got) != r.data[s.Index] || s.Node != "n") {
				return fmt.Errorf("got %.50q of node %q, want %.50q", got, s.Node, r.data[s.Index])
			}
			return err
		}); err != nil {
			r.t.Fatalf("%s: %v", name, err)
		}
	}
	slices.Sort(attempts)
	return attempts
}

func (r *folderRig) wantKept(want ...int) {
	r.t.Helper()
	if got := r.restoreAll(); !slices.Equal(got, want) {
		r.t.Fatalf("the backups %v are kept, want %v", got, want)
	}
}

// killAt fails a call of the store and all later ones. It returns whether that has happened.
func (r *folderRig) killAt(step int) (killed *bool) {
	killed = new(bool)
	r.before = func(string, string) error {
		step--
		*killed = step < 0
		if *killed {
			return errKilled
		}
		return nil
	}
	return killed
}
