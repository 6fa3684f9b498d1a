package httpapi

import (
	"bufio"
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"os"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/mock/gomock"

	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

const (
	askLive = "GET /livez HTTP/1.1\r\nHost: node\r\n\r\n"
	askLink = "GET " + NodeLinkPath + " HTTP/1.1\r\nHost: node\r\n\r\n"
	// healthRequest is a raw client request.
	healthRequest = "GET /health HTTP/1.1\r\nHost: node\r\nAuthorization: Bearer " + token + "\r\n\r\n"
)

// linker hijacks connections, as node links do, and holds them.
type linker chan net.Conn

func (l linker) ServeHTTP(w http.ResponseWriter, _ *http.Request) {
	if conn, _, err := http.NewResponseController(w).Hijack(); err == nil {
		l <- conn
	}
}

// hold requests a link, which must be served immediately, and returns both of its ends.
func (l linker) hold(t *testing.T, s *served) (node, here net.Conn) {
	t.Helper()
	began := time.Now()
	node = s.raw(t, askLink)
	synctest.Wait()
	if waited := time.Since(began); waited > 0 {
		t.Errorf("a node waited %s for a connection", waited)
	}
	select {
	case here = <-l:
	default:
		t.Fatal("a link between nodes was not accepted")
	}
	return node, here
}

// roundTrip sends text on conn, if it is not empty, and returns the status and body of the response.
func roundTrip(t *testing.T, conn net.Conn, text string) (int, string) {
	t.Helper()
	if text != "" {
		if _, err := io.WriteString(conn, text); err != nil {
			return 0, err.Error()
		}
	}
	resp, err := http.ReadResponse(bufio.NewReader(conn), nil)
	if err != nil {
		return 0, err.Error()
	}
	defer closeNow(t, resp.Body)
	body, err := io.ReadAll(resp.Body)
	if err != nil {
		return 0, err.Error()
	}
	return resp.StatusCode, string(body)
}

func wantClosed(t *testing.T, what string, conn net.Conn) {
	t.Helper()
	if n, err := conn.Read(make([]byte, 1)); n > 0 || !errors.Is(err, io.EOF) {
		t.Errorf("%s: read %d bytes, %v; want it closed", what, n, err)
	}
}

func TestLongestIdleConnectionIsEvicted(t *testing.T) {
	links := make(linker, 1)
	serve(t, func(c *Config) { c.NodeLink, c.ConnectionsMax = links, 3 }, func(t *testing.T, s *served) {
		t.Helper()
		var conns []net.Conn
		for range 3 {
			conn := s.raw(t, "")
			defer closeNow(t, conn)
			conns = append(conns, conn)
			<-time.After(time.Second)
		}
		for _, i := range []int{0, 2} { // the second connection never carried a request
			if status, text := roundTrip(t, conns[i], askLive); status != http.StatusOK {
				t.Fatalf("connection %d: %d %s", i, status, text)
			}
			<-time.After(time.Second)
		}
		node, here := links.hold(t, s)
		defer closeNow(t, node)
		defer closeNow(t, here)
		wantClosed(t, "the silent connection", conns[1])
		began := time.Now()
		for range 2 {
			conn := s.raw(t, "")
			defer closeNow(t, conn)
			if status, text := roundTrip(t, conn, askLive); status != http.StatusOK {
				t.Errorf("a client over the limit: %d %s", status, text)
			}
		}
		wantClosed(t, "the connection idle longest", conns[0])
		if waited := time.Since(began); waited > 0 {
			t.Errorf("clients waited %s for a connection", waited)
		}
		if status, text := roundTrip(t, conns[2], askLive); status != http.StatusOK {
			t.Errorf("a connection that was idle less long: %d %s", status, text)
		}
	})
}

func TestConnectionLimitRejectsClientsButNotNodes(t *testing.T) {
	links := make(linker, 1)
	serve(t, func(c *Config) { c.NodeLink, c.ConnectionsMax = links, 2 }, func(t *testing.T, s *served) {
		t.Helper()
		release := make(chan struct{})
		s.health.EXPECT().Health(gomock.Any()).Times(2).DoAndReturn(func(context.Context) inbound.Health {
			<-release
			return healthy
		})
		busy := make(chan int, 2)
		for range cap(busy) {
			go func() {
				status, _ := s.do(t, "GET", "/health", "")
				busy <- status
			}()
		}
		synctest.Wait()
		client := s.raw(t, "")
		defer closeNow(t, client)
		if status, text := roundTrip(t, client, askLive); status != http.StatusOK {
			t.Errorf("a request that needs no token: %d %s", status, text)
		}
		if status, text := roundTrip(t, client, healthRequest); status != http.StatusServiceUnavailable ||
			!strings.Contains(text, "too_many_connections") {
			t.Errorf("a client over the limit: %d %s, want 503", status, text)
		}
		wantClosed(t, "its connection", client)
		node, here := links.hold(t, s)
		defer closeNow(t, node)
		defer closeNow(t, here)
		close(release)
		for range cap(busy) {
			if status := <-busy; status != http.StatusOK {
				t.Errorf("a request that was in flight: %d", status)
			}
		}
	})
}

// TestUnreadResponsesDoNotBlockClients has unauthenticated clients send requests and never read the responses.
func TestUnreadResponsesDoNotBlockClients(t *testing.T) {
	serve(t, func(c *Config) { c.ConnectionsMax, c.RequestsInFlightMax = 2, 1 }, func(t *testing.T, s *served) {
		t.Helper()
		s.health.EXPECT().Health(gomock.Any()).Return(healthy)
		for _, text := range []string{askLive, strings.Replace(healthRequest, token, "wrong", 1)} {
			anonymous := s.raw(t, text)
			defer closeNow(t, anonymous)
		}
		synctest.Wait()
		if status, text := s.do(t, "GET", "/health", ""); status != http.StatusOK {
			t.Errorf("a client: %d %s", status, text)
		}
	})
}

func TestLinksAreExemptFromConnectionLimit(t *testing.T) {
	links := make(linker, 1)
	serve(t, func(c *Config) { c.NodeLink, c.ConnectionsMax = links, 1 }, func(t *testing.T, s *served) {
		t.Helper()
		client := s.raw(t, "")
		defer closeNow(t, client)
		var held []net.Conn
		for range 3 {
			node, here := links.hold(t, s)
			defer closeNow(t, node)
			held = append(held, here)
		}
		if _, ok := held[0].(interface{ NetConn() net.Conn }); !ok {
			t.Errorf("a %T hides its socket", held[0])
		}
		wantClosed(t, "a client that was idle while a node came", client)
		client = s.raw(t, "")
		defer closeNow(t, client)
		if status, text := roundTrip(t, client, askLive); status != http.StatusOK {
			t.Errorf("next to three links: %d %s", status, text)
		}
		// Closed links must not free connection slots that they never held.
		for _, here := range held {
			closeNow(t, here)
		}
		other := s.raw(t, "")
		defer closeNow(t, other)
		wantClosed(t, "the one client allowed, when another comes", client)
	})
}

func TestServerSurvivesTransientAcceptError(t *testing.T) {
	serve(t, nil, func(t *testing.T, s *served) {
		t.Helper()
		s.health.EXPECT().Health(gomock.Any()).Return(healthy)
		s.listener.errs <- os.NewSyscallError("accept4", syscall.ENOMEM)
		if status, text := s.do(t, "GET", "/health", ""); status != http.StatusOK {
			t.Errorf("afterwards: %d %s", status, text)
		}
	})
}
