package httpapi

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/httpapi/admission"
)

// TestEarlyRejectionReachesUploadingClient uses TCP, where closing a connection with unread bytes resets it.
func TestEarlyRejectionReachesUploadingClient(t *testing.T) {
	rg := newRig(t, nil)
	listener, err := (&net.ListenConfig{}).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	ctx, stop := context.WithCancel(t.Context())
	served := make(chan error, 1)
	go func() { served <- rg.Serve(ctx, listener) }()
	defer func() {
		stop()
		if err := <-served; err != nil {
			t.Errorf("Serve: %v", err)
		}
	}()
	const mebibyte = 1 << 20
	f := func(what string, size int, headers string, want int) {
		t.Helper()
		conn, err := (&net.Dialer{}).DialContext(t.Context(), "tcp", listener.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		defer closeNow(t, conn)
		_, err = fmt.Fprintf(conn, "POST /metrics HTTP/1.1\r\nHost: node\r\n%s\r\n", headers)
		part := bytes.Repeat([]byte(" "), mebibyte)
		for sent := 0; sent < size && err == nil; sent += len(part) {
			_, err = conn.Write(part)
		}
		if err != nil {
			t.Errorf("%s: sending failed: %v", what, err)
			return
		}
		if status, text := roundTrip(t, conn, ""); status != want {
			t.Errorf("%s: %d %s, want %d", what, status, text, want)
		}
		wantClosed(t, what, conn)
	}
	const auth, length = "Authorization: Bearer " + token + "\r\n", "Content-Length: %d\r\n"
	long := fmt.Sprintf(length, 17*mebibyte)
	f("17 MiB", 17*mebibyte, auth+long, http.StatusRequestEntityTooLarge)
	f("100 MiB", 100*mebibyte, auth+fmt.Sprintf(length, 100*mebibyte), http.StatusRequestEntityTooLarge)
	f("no token", 17*mebibyte, long, http.StatusUnauthorized)
	f("a type that is unknown", 17*mebibyte, auth+long+"Content-Type: text/csv\r\n", http.StatusUnsupportedMediaType)
	release := rg.exhaustBodyBudget(t, "after that")
	defer release()
	f("over the budget", 16*mebibyte, auth+fmt.Sprintf(length, 16*mebibyte), http.StatusTooManyRequests)
}

func TestClientsThatWaitFor100ContinueAreNotWaitedFor(t *testing.T) {
	serve(t, nil, func(t *testing.T, s *served) {
		t.Helper()
		began := time.Now()
		conn := s.raw(t, "POST /metrics HTTP/1.1\r\nHost: node\r\nAuthorization: Bearer "+token+
			"\r\nExpect: 100-continue\r\nContent-Length: 99999999\r\n\r\n")
		defer closeNow(t, conn)
		if status, text := roundTrip(t, conn, ""); status != http.StatusRequestEntityTooLarge {
			t.Errorf("%d %s, want 413", status, text)
		}
		wantClosed(t, "the connection", conn)
		if took := time.Since(began); took > time.Second {
			t.Errorf("it was closed after %s", took)
		}
	})
}

func TestDiscardsAreBoundedAndEndWithTheServer(t *testing.T) {
	serve(t, nil, func(t *testing.T, s *served) {
		t.Helper()
		began := time.Now()
		var conns []net.Conn
		for range admission.DiscardsMax + 1 { // unauthenticated clients that never send the announced body
			conn := s.raw(t, "POST /metrics HTTP/1.1\r\nHost: node\r\nContent-Length: 99999999\r\n\r\n")
			defer closeNow(t, conn)
			if status, text := roundTrip(t, conn, ""); status != http.StatusUnauthorized {
				t.Fatalf("%d %s, want 401", status, text)
			}
			synctest.Wait()
			conns = append(conns, conn)
		}
		wantClosed(t, "the oldest", conns[0])
		if err := conns[1].SetReadDeadline(time.Now().Add(time.Millisecond)); err != nil {
			t.Fatal(err)
		}
		if n, err := conns[1].Read(make([]byte, 1)); !errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("the second oldest: read %d bytes, %v, want its discard to run", n, err)
		}
		s.stop()
		if err := <-s.result; err != nil && !errors.Is(err, context.Canceled) {
			t.Errorf("Serve: %v", err)
		}
		if took := time.Since(began); took > 5*time.Second {
			t.Errorf("the server stopped after %s", took)
		}
	})
}
