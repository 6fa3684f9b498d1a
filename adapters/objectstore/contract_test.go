package objectstore_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"

	"github.com/raftmetrics/raftmetrics/adapters/objectstore"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/tests/support/s3test"
)

// An object of large bytes takes several parts in S3 and several writes in a directory.
const (
	partBytes = 128 << 10
	small     = 1000
	large     = 600_000
)

var (
	errExists      = fault.New(fault.Conflict, outbound.CodeObjectExists, "")
	errMissing     = fault.New(fault.NotFound, outbound.CodeObjectMissing, "")
	errUnavailable = fault.New(fault.Unavailable, outbound.CodeObjectStore, "")
	errSource      = errors.New("the source failed")
)

func TestMain(m *testing.M) {
	minio.DefaultRetryUnit = time.Millisecond
	os.Exit(m.Run())
}

func open(t *testing.T, url string, options objectstore.Options) outbound.ObjectStore {
	t.Helper()
	store, err := objectstore.Open(url, options)
	check(t, err, nil)
	objectstore.SetPartBytes(store, partBytes)
	return store
}

func newDirectory(t *testing.T) outbound.ObjectStore {
	t.Helper()
	store := open(t, t.TempDir(), objectstore.Options{})
	check(t, store.Init(t.Context()), nil)
	return store
}

func newBucket(t *testing.T) (outbound.ObjectStore, *s3test.Server) {
	t.Helper()
	server := s3test.Start(t)
	return open(t, server.URL("store"), server.Options()), server
}

func check(t *testing.T, got, want error) {
	t.Helper()
	if !errors.Is(got, want) {
		t.Fatalf("error=%v, want %#v", got, want)
	}
}

// content returns size bytes that depend on seed.
func content(seed byte, size int) []byte {
	b := make([]byte, size)
	_, _ = rand.NewChaCha8([32]byte{seed}).Read(b)
	return b
}

// writing writes b in pieces that do not divide a part.
func writing(b []byte) func(io.Writer) error {
	return func(w io.Writer) error {
		for piece := range slices.Chunk(b, 50_001) {
			if _, err := w.Write(piece); err != nil {
				return err
			}
		}
		return nil
	}
}

func read(ctx context.Context, store outbound.ObjectStore, name string) ([]byte, error) {
	r, err := store.Open(ctx, name)
	if err != nil {
		return nil, err
	}
	b, err := io.ReadAll(r)
	return b, errors.Join(err, r.Close())
}

func checkContent(t *testing.T, store outbound.ObjectStore, name string, want []byte) {
	t.Helper()
	got, err := read(t.Context(), store, name)
	if err != nil || !bytes.Equal(got, want) {
		t.Fatalf("%s: read %d bytes, %v; want the %d that were written", name, len(got), err, len(want))
	}
}

func checkNames(t *testing.T, store outbound.ObjectStore, prefix string, want ...string) {
	t.Helper()
	var got []string
	check(t, store.List(t.Context(), prefix, func(o outbound.ObjectInfo) error {
		got = append(got, o.Name)
		return nil
	}), nil)
	slices.Sort(got)
	if !slices.Equal(got, want) {
		t.Fatalf("List(%q)=%q, want %q", prefix, got, want)
	}
}

func ignore(outbound.ObjectInfo) error { return nil }

func TestContract(t *testing.T) {
	t.Parallel()
	for name, run := range map[string]func(*testing.T, outbound.ObjectStore){
		"sizes": testSizes, "never replaced": testNeverReplaced, "one winner": testOneWinner,
		"failed write": testFailedWrite, "list": testList, "delete": testDelete, "names": testNames,
		"canceled": testCanceled,
	} {
		t.Run(name+"/directory", func(t *testing.T) {
			t.Parallel()
			store := newDirectory(t)
			run(t, store)
			if left, err := os.ReadDir(store.URL() + "/.uploads"); err != nil || len(left) > 0 {
				t.Errorf("uploads left: %v, %v", left, err)
			}
		})
		t.Run(name+"/s3", func(t *testing.T) {
			t.Parallel()
			store, server := newBucket(t)
			server.SetPageSize(2)
			server.SetObject("store-of-another/a", nil)
			server.SetObject("store/folder/", nil)
			run(t, store)
			if left := server.Uploads(); left > 0 {
				t.Errorf("%d uploads left", left)
			}
		})
	}
}

func testSizes(t *testing.T, store outbound.ObjectStore) {
	t.Helper()
	for _, size := range []int{0, 1, partBytes, partBytes + 1, 2 * partBytes, large} {
		name := fmt.Sprintf("day=2026-12-01/%d/a b+ü%%.parquet", size)
		check(t, store.Create(t.Context(), name, writing(content(1, size))), nil)
		checkContent(t, store, name, content(1, size))
		checkNames(t, store, name, name)
		check(t, store.List(t.Context(), name, func(o outbound.ObjectInfo) error {
			if o.Bytes != int64(size) || o.Modified.IsZero() {
				t.Errorf("listed %+v, want %d bytes and a time", o, size)
			}
			return nil
		}), nil)
	}
}

func testNeverReplaced(t *testing.T, store outbound.ObjectStore) {
	t.Helper()
	for _, size := range []int{small, large} {
		name := strconv.Itoa(size)
		// The name is taken while the upload is under way.
		check(t, store.Create(t.Context(), name, func(w io.Writer) error {
			check(t, writing(content(1, size))(w), nil)
			_, err := store.Open(t.Context(), name)
			check(t, err, errMissing)
			checkNames(t, store, name)
			return store.Create(t.Context(), name, writing(content(2, size)))
		}), errExists)
		check(t, store.Create(t.Context(), name, writing(content(2, size))), errExists)
		checkContent(t, store, name, content(2, size))
	}
}

func testOneWinner(t *testing.T, store outbound.ObjectStore) {
	t.Helper()
	errs := make([]error, 6)
	var writers sync.WaitGroup
	for i := range errs {
		writers.Go(func() { errs[i] = store.Create(t.Context(), "a/b", writing(content(byte(i), i*partBytes/2))) })
	}
	writers.Wait()
	winner := slices.Index(errs, nil)
	for i, err := range errs {
		if i != winner {
			check(t, err, errExists)
		}
	}
	checkContent(t, store, "a/b", content(byte(winner), winner*partBytes/2))
}

func testFailedWrite(t *testing.T, store outbound.ObjectStore) {
	t.Helper()
	for _, size := range []int{small, large} {
		check(t, store.Create(t.Context(), "a", func(w io.Writer) error {
			return errors.Join(writing(content(1, size))(w), errSource)
		}), errSource)
		checkNames(t, store, "")
	}
}

func testList(t *testing.T, store outbound.ObjectStore) {
	t.Helper()
	checkNames(t, store, "")
	all := []string{"a/1", "a/2", "a/b/3", "ab", "abc/4", "b"}
	for _, name := range all {
		check(t, store.Create(t.Context(), name, writing(nil)), nil)
	}
	checkNames(t, store, "", all...)
	checkNames(t, store, "a", all[:5]...)
	checkNames(t, store, "a/", all[:3]...)
	checkNames(t, store, "a/b/3", "a/b/3")
	checkNames(t, store, "ab/")
	checkNames(t, store, "c/d")
	visited := 0
	check(t, store.List(t.Context(), "", func(outbound.ObjectInfo) error { visited++; return errSource }), errSource)
	if visited != 1 {
		t.Errorf("visited %d objects, want none after the error", visited)
	}
}

func testDelete(t *testing.T, store outbound.ObjectStore) {
	t.Helper()
	for range 2 {
		check(t, store.Create(t.Context(), "a/b/c", writing(content(1, small))), nil)
		check(t, store.Delete(t.Context(), "a/b/c"), nil)
		check(t, store.Delete(t.Context(), "a/b/c"), nil)
		_, err := store.Open(t.Context(), "a/b/c")
		check(t, err, errMissing)
		if want := store.URL() + "/a/b/c"; !strings.Contains(err.Error(), want) {
			t.Errorf("error=%v, want it to name %s", err, want)
		}
		checkNames(t, store, "")
	}
}

func testNames(t *testing.T, store outbound.ObjectStore) {
	t.Helper()
	invalid := fault.New(fault.Invalid, "object_name", "")
	for _, name := range []string{"", ".", "/a", "a/", "a//b", "../a", "a/../b", ".uploads/a", "a/.b", "\xff"} {
		check(t, store.Create(t.Context(), name, writing(nil)), invalid)
		check(t, store.Delete(t.Context(), name), invalid)
		_, err := store.Open(t.Context(), name)
		check(t, err, invalid)
	}
}

func testCanceled(t *testing.T, store outbound.ObjectStore) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	check(t, store.Create(ctx, "a", func(w io.Writer) error {
		defer cancel()
		return writing(content(1, large))(w)
	}), context.Canceled)
	checkNames(t, store, "")
	for _, name := range []string{"a/1", "b/2", "c/3"} {
		check(t, store.Create(t.Context(), name, writing(nil)), nil)
	}
	// A listing that is cut short must not look complete.
	ctx, cancel = context.WithCancel(t.Context())
	defer cancel()
	check(t, store.List(ctx, "", func(outbound.ObjectInfo) error { cancel(); return nil }), context.Canceled)
}

func TestOpen(t *testing.T) {
	t.Parallel()
	// Open does no I/O, so nothing listens at the endpoint.
	valid := objectstore.Options{Endpoint: "http://127.0.0.1:1/", AccessKeyID: "key", SecretAccessKey: "hunter2"}
	f := func(url string, options objectstore.Options, want string) {
		t.Helper()
		store, err := objectstore.NewStores(options).Open(url)
		if err == nil && store.URL() == want {
			return
		}
		if fault.KindOf(err) != fault.Invalid || !strings.Contains(err.Error(), want) ||
			strings.Contains(err.Error(), "hunter2") {
			t.Errorf("Open(%q)=%v, %v; want %q and no secret", url, store, err, want)
		}
	}
	f("/mnt/a/", objectstore.Options{}, "/mnt/a")
	f("file:///mnt/a%20b", objectstore.Options{}, "/mnt/a b")
	f("s3://bucket", valid, "s3://bucket")
	f("S3://bucket/a/b/", valid, "s3://bucket/a/b")
	f("archive", valid, "relative path")
	f("s3:/bucket", valid, "relative path")
	f("file://host/a", valid, "names a host")
	f("gs://key:hunter2@bucket", valid, "gs:// is not supported")
	f("s3://key:hunter2@bucket/a", valid, "has a user")
	f("s3://key:hunter2/x@bucket/a", valid, "malformed")
	f("s3://bucket/a?secret=hunter2", valid, "a query")
	f("s3:///a", valid, "bucket name")
	f("s3://localhost:9000/bucket", valid, "AWS_ENDPOINT_URL")
	f("s3://bucket/a/../b", valid, "prefix")
	f("s3://bucket", objectstore.Options{}, "needs AWS_ENDPOINT_URL")
	f("s3://bucket", objectstore.Options{Endpoint: valid.Endpoint}, "S3_INSTANCE_CREDENTIALS")
	f("s3://bucket", objectstore.Options{Endpoint: valid.Endpoint, SecretAccessKey: "hunter2"}, "AWS_ACCESS_KEY_ID")
	for _, endpoint := range []string{
		"localhost:9000", "http://key:hunter2@localhost", "http://localhost/a", "http://",
	} {
		wrong := valid
		wrong.Endpoint = endpoint
		f("s3://bucket", wrong, "AWS_ENDPOINT_URL")
	}
}
