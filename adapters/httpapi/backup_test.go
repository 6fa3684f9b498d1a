package httpapi

import (
	"context"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"go.uber.org/mock/gomock"

	"github.com/raftmetrics/raftmetrics/domain/fault"
)

func TestBackupIsStreamed(t *testing.T) {
	rg := newRig(t, nil)
	archive := strings.Repeat("archive", 10_000)
	var fails error
	rg.storage.EXPECT().WriteBackup(gomock.Any(), gomock.Any()).Times(3).
		DoAndReturn(func(_ context.Context, to io.Writer) error {
			if fault.KindOf(fails) == fault.Exhausted {
				return fails
			}
			_, err := io.WriteString(to, archive[:len(archive)-1])
			_, errLast := io.WriteString(to, archive[len(archive)-1:]) // stays in a buffer unless it is flushed
			return errors.Join(err, errLast, fails)
		})
	server := httptest.NewServer(rg)
	defer server.Close()
	f := func(method string, status int, body string, whole bool) {
		t.Helper()
		r, err := http.NewRequestWithContext(t.Context(), method, server.URL+"/cluster/backup", http.NoBody)
		if err != nil {
			t.Fatal(err)
		}
		r.Header.Set("Authorization", "Bearer "+token)
		resp, err := server.Client().Do(r)
		if err != nil {
			t.Fatal(err)
		}
		defer closeNow(t, resp.Body)
		got, err := io.ReadAll(resp.Body)
		if resp.StatusCode != status || (err == nil) != whole || body != "" && string(got) != body {
			t.Errorf("%s with error %v: %d %.100q, %v; want %d %.100q, whole=%v", method, fails, resp.StatusCode, got,
				err, status, body, whole)
		}
		if status == http.StatusOK && resp.Header.Get("Content-Type") != "application/x-tar" {
			t.Errorf("Content-Type %q", resp.Header.Get("Content-Type"))
		}
	}
	f("GET", http.StatusOK, archive, true)
	f("HEAD", http.StatusOK, "", true)
	fails = errors.New("a replica is gone")
	f("GET", http.StatusOK, archive, false)
	fails = fault.New(fault.Exhausted, "backup_running", "try again")
	f("GET", http.StatusTooManyRequests, "", true)
}

func TestHeadersOfASlowBackupComeFirst(t *testing.T) {
	rg := newRig(t, nil)
	responded := make(chan struct{})
	rg.storage.EXPECT().WriteBackup(gomock.Any(), gomock.Any()).
		DoAndReturn(func(ctx context.Context, to io.Writer) error {
			_, errBegin := to.Write(nil)
			select {
			case <-responded:
			case <-ctx.Done():
			}
			_, err := io.WriteString(to, "archive")
			return errors.Join(errBegin, err)
		})
	server := httptest.NewServer(rg)
	defer server.Close()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, server.URL+"/cluster/backup", http.NoBody)
	if err != nil {
		t.Fatal(err)
	}
	r.Header.Set("Authorization", "Bearer "+token)
	resp, err := server.Client().Do(r)
	if err != nil {
		t.Fatal(err)
	}
	defer closeNow(t, resp.Body)
	close(responded)
	if got, err := io.ReadAll(resp.Body); resp.StatusCode != http.StatusOK || err != nil || string(got) != "archive" {
		t.Errorf("%d %q, %v, want the archive", resp.StatusCode, got, err)
	}
}
