package objectstore_test

import (
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/objectstore"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/tests/support/s3test"
	"github.com/raftmetrics/raftmetrics/tests/support/tier"
)

// useAll makes every kind of request but Abort, and returns the first error.
func useAll(t *testing.T, store outbound.ObjectStore) error {
	t.Helper()
	for _, size := range []int{small, 2*partBytes + 1} {
		name := strconv.Itoa(size)
		if err := store.Create(t.Context(), name, writing(content(1, size))); err != nil {
			return err
		}
		got, err := read(t.Context(), store, name)
		if err != nil {
			return err
		}
		if string(got) != string(content(1, size)) {
			t.Fatalf("read %d bytes that differ from the %d written", len(got), size)
		}
	}
	if err := store.List(t.Context(), "", ignore); err != nil {
		return err
	}
	return store.Delete(t.Context(), "a")
}

var ops = []s3test.Op{
	s3test.Head, s3test.Get, s3test.List, s3test.Put, s3test.Begin, s3test.Part, s3test.Complete, s3test.Delete,
}

// LoseResponse on Put and Complete is the retry of a request that has succeeded.
func TestTransientFaultsGoUnnoticed(t *testing.T) {
	t.Parallel()
	faults := []s3test.Fault{
		{Effect: s3test.ErrorIn200, Op: s3test.Complete},
		{Effect: s3test.CutResponse, Op: s3test.Complete},
		{Effect: s3test.CutResponse, Op: s3test.Get},
	}
	for _, op := range ops {
		for _, effect := range []s3test.Effect{
			s3test.InternalError, s3test.SlowDown, s3test.CutRequest, s3test.LoseResponse,
		} {
			faults = append(faults, s3test.Fault{Effect: effect, Op: op})
		}
	}
	for _, f := range faults {
		store, server := newBucket(t)
		f.Times = 2
		server.Inject(f)
		if err := useAll(t, store); err != nil || server.Requests(f.Op) == 0 {
			t.Errorf("%+v: error=%v after %d such requests", f, err, server.Requests(f.Op))
		}
	}
}

func TestLastingFaultsAreUnavailable(t *testing.T) {
	t.Parallel()
	faults := []s3test.Fault{
		{Effect: s3test.ErrorIn200, Op: s3test.Complete},
		{Effect: s3test.CutResponse, Op: s3test.Get},
		{Effect: s3test.CutResponse, Op: s3test.List},
		{Effect: s3test.InternalError, Op: s3test.Part, After: 1},
	}
	for _, op := range ops {
		for _, effect := range []s3test.Effect{s3test.InternalError, s3test.Denied, s3test.CutRequest, s3test.ProxyNotFound} {
			if op == s3test.Head && (effect == s3test.Denied || effect == s3test.ProxyNotFound) {
				continue // See TestWriteNamesItsOwnError.
			}
			faults = append(faults, s3test.Fault{Effect: effect, Op: op})
		}
	}
	for _, f := range faults {
		store, server := newBucket(t)
		server.Inject(f)
		err := useAll(t, store)
		if !errors.Is(err, errUnavailable) || errors.Is(err, io.ErrUnexpectedEOF) ||
			!strings.Contains(err.Error(), "s3://bucket/store/") || server.Uploads() > 0 {
			t.Errorf("%+v: error=%v and %d uploads left, want Unavailable and none", f, err, server.Uploads())
		}
	}
}

func TestStalls(t *testing.T) {
	t.Parallel()
	f := func(f s3test.Fault, use func(outbound.ObjectStore) error) {
		t.Helper()
		server := s3test.Start(t)
		server.SetObject("a", content(1, 4))
		server.Inject(f)
		options := server.Options()
		options.StallTimeout = 20 * time.Millisecond
		err := use(open(t, server.URL(""), options))
		if !errors.Is(err, errUnavailable) || !strings.Contains(err.Error(), "no progress for 20ms") {
			t.Errorf("%+v: error=%v, want a stall", f, err)
		}
	}
	readA := func(s outbound.ObjectStore) error { _, err := read(t.Context(), s, "a"); return err }
	f(s3test.Fault{Effect: s3test.Hang}, readA)
	f(s3test.Fault{Effect: s3test.StallResponse}, readA)
	f(s3test.Fault{Effect: s3test.StallResponse}, func(s outbound.ObjectStore) error {
		return s.List(t.Context(), "", ignore)
	})
	f(s3test.Fault{Effect: s3test.Hang, Op: s3test.Part}, func(s outbound.ObjectStore) error {
		return s.Create(t.Context(), "b", writing(content(1, large)))
	})
}

// TestRepeatedStallsNeedProgress has each response stall halfway.
func TestRepeatedStallsNeedProgress(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	f := func(size, stalls int, timeout time.Duration, want error) {
		t.Helper()
		server := s3test.Start(t)
		server.SetObject("a", make([]byte, size))
		server.Inject(s3test.Fault{Effect: s3test.StallResponse, Op: s3test.Get, Key: "a", Times: stalls})
		options := server.Options()
		options.StallTimeout = timeout
		if _, err := read(t.Context(), open(t, server.URL(""), options), "a"); !errors.Is(err, want) {
			t.Errorf("%d bytes: error=%v, want %v", size, err, want)
		}
	}
	f(64<<10, 12, 50*time.Millisecond, errUnavailable)
	f(4<<20, 4, 2*time.Second, nil)
}

func TestUploadDoesNotWaitForResponseBody(t *testing.T) {
	t.Parallel()
	server := s3test.Start(t)
	server.Inject(s3test.Fault{Effect: s3test.StallResponse, Op: s3test.Put})
	options := server.Options()
	options.StallTimeout = time.Minute
	began := time.Now()
	err := open(t, server.URL(""), options).Create(t.Context(), "a", writing(content(1, small)))
	if took := time.Since(began); err != nil || took >= options.StallTimeout {
		t.Errorf("error=%v after %v, want success without a stall", err, took)
	}
}

func TestIgnoredWriteErrorCreatesNothing(t *testing.T) {
	t.Parallel()
	store, server := newBucket(t)
	server.Inject(s3test.Fault{Effect: s3test.Denied, Op: s3test.Part, After: 1, Times: 1})
	check(t, store.Create(t.Context(), "a", func(w io.Writer) error {
		_, _ = w.Write(content(1, large))
		_, _ = w.Write(content(1, large))
		return nil
	}), errUnavailable)
	checkNames(t, store, "")
}

func TestDownloadIsNotResumedWithAnotherObject(t *testing.T) {
	t.Parallel()
	store, server := newBucket(t)
	server.SetObject("store/a", content(1, small))
	server.Inject(s3test.Fault{Effect: s3test.CutResponse, Times: 1})
	r, err := store.Open(t.Context(), "a")
	check(t, err, nil)
	server.SetObject("store/a", content(2, small))
	_, err = io.ReadAll(r)
	check(t, errors.Join(err, r.Close()), errUnavailable)
}

func TestPartsAreEqual(t *testing.T) {
	t.Parallel()
	f := func(announced int64, size, wantParts int) {
		t.Helper()
		store, server := newBucket(t)
		objectstore.SetPartBytes(store, 1)
		data := content(1, size)
		check(t, store.Create(t.Context(), "a", func(w io.Writer) error {
			outbound.AnnounceSize(w, announced)
			err := writing(data[:size/2])(w)
			outbound.AnnounceSize(w, 1<<40) // too late
			return errors.Join(err, writing(data[size/2:])(w))
		}), nil)
		checkContent(t, store, "a", data)
		if got := server.Requests(s3test.Part); got != wantParts {
			t.Errorf("%d bytes, announced as %d: %d parts, want %d", size, announced, got, wantParts)
		}
	}
	f(150_000, 1050, 11)
	f(0, 20_000, 4001) // equal parts would be too many
}

func TestMissingBucketIsNoEmptyStore(t *testing.T) {
	t.Parallel()
	server := s3test.Start(t)
	for _, region := range []string{"", "local"} {
		options := server.Options()
		options.Region = region
		check(t, useAll(t, open(t, server.URL("in-"+region), options)), nil)
		store := open(t, "s3://another", options)
		_, err := store.Open(t.Context(), "a")
		check(t, err, errUnavailable)
		check(t, store.List(t.Context(), "", ignore), errUnavailable)
		check(t, store.Create(t.Context(), "a", writing(nil)), errUnavailable)
		check(t, store.Delete(t.Context(), "a"), errUnavailable)
	}
}

// echo returns a service that rejects every request with a page that shows its credentials.
func echo(t *testing.T) string {
	t.Helper()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		text := "\x1b[2J token " + r.Header.Get("X-Amz-Security-Token") + " " + r.Header.Get("Authorization")
		http.Error(w, text+strings.Repeat(".", 2000), http.StatusBadRequest)
	}))
	t.Cleanup(server.Close)
	return server.URL
}

func TestErrorsShowNoSecrets(t *testing.T) {
	t.Parallel()
	store := open(t, "s3://bucket", objectstore.Options{
		Endpoint: echo(t), Region: "local", AccessKeyID: "key", SecretAccessKey: "hunter2", SessionToken: "hunter3",
	})
	text := store.Delete(t.Context(), "a").Error()
	if !strings.Contains(text, "token (hidden)") || strings.Contains(text, "hunter") ||
		strings.Contains(text, "\x1b") || len(text) > 500 {
		t.Errorf("error=%q, want a short, quoted one without secrets", text)
	}
}

func TestInstanceCredentials(t *testing.T) {
	for _, name := range []string{
		"AWS_WEB_IDENTITY_TOKEN_FILE", "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI", "AWS_CONTAINER_CREDENTIALS_FULL_URI",
	} {
		t.Setenv(name, "") // They would name other addresses than the mock.
	}
	var asked atomic.Int64
	var hasRole atomic.Bool
	metadata := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		asked.Add(1)
		switch { // as an instance that requires IMDSv2
		case r.Method == http.MethodPut && r.URL.Path == "/latest/api/token":
			w.Write([]byte("session"))
		case r.Header.Get("X-Aws-Ec2-Metadata-Token") != "session":
			w.WriteHeader(http.StatusUnauthorized)
		case !hasRole.Load():
			w.WriteHeader(http.StatusNotFound)
		case strings.HasSuffix(r.URL.Path, "/role"):
			w.Write([]byte(`{"Code": "Success", "AccessKeyId": "role-key", "SecretAccessKey": "s", "Token": "t",
				"Expiration": "2999-01-01T00:00:00Z"}`))
		default:
			w.Write([]byte("role"))
		}
	}))
	defer metadata.Close()
	f := func(o objectstore.Options, want string, wantAsked bool) {
		t.Helper()
		o.Endpoint, o.Region, o.MetadataEndpoint = echo(t), "local", metadata.URL
		store, err := objectstore.Open("s3://bucket", o)
		if err == nil {
			err = store.Delete(t.Context(), "a")
		}
		if !strings.Contains(err.Error(), want) || asked.Load() > 0 != wantAsked {
			t.Errorf("error=%v after %d requests for credentials, want %q", err, asked.Load(), want)
		}
	}
	f(objectstore.Options{}, "S3_INSTANCE_CREDENTIALS", false)
	f(objectstore.Options{InstanceCredentials: true, AccessKeyID: "key", SecretAccessKey: "xx"},
		"Credential=key/", false)
	f(objectstore.Options{InstanceCredentials: true}, "credentials for S3_INSTANCE_CREDENTIALS: 404", true)
	hasRole.Store(true)
	f(objectstore.Options{InstanceCredentials: true}, "Credential=role-key/", true)
}
