package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"mime"
	"mime/multipart"
	"net"
	"net/http"
	"net/http/httptest"
	"net/mail"
	"net/textproto"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
)

// inbox is a mail server, Slack and PagerDuty on loopback. It keeps each message as indented JSON.
type inbox struct {
	smtp, url string
	mu        struct {
		sync.Mutex
		messages []string
	}
}

func newInbox(t *testing.T) *inbox {
	t.Helper()
	in := &inbox{}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var body any
		if err := json.NewDecoder(r.Body).Decode(&body); err != nil {
			t.Errorf("%s: %v", r.URL, err)
		}
		in.add(r.URL.Path, body)
		_, _ = io.WriteString(w, "ok")
	}))
	t.Cleanup(server.Close)
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	var sessions sync.WaitGroup
	t.Cleanup(func() { _ = listener.Close(); sessions.Wait() })
	sessions.Go(func() {
		for conn, err := listener.Accept(); err == nil; conn, err = listener.Accept() {
			sessions.Go(func() { in.serveSMTP(t, conn) })
		}
	})
	in.smtp, in.url = listener.Addr().String(), server.URL
	return in
}

func (in *inbox) add(channel string, message any) {
	var text strings.Builder
	encoder := json.NewEncoder(&text)
	encoder.SetEscapeHTML(false)
	encoder.SetIndent("", " ")
	_ = encoder.Encode(message) // it was decoded from JSON, or is made of strings
	in.mu.Lock()
	defer in.mu.Unlock()
	in.mu.messages = append(in.mu.messages, channel+"\n"+text.String())
}

// await returns the messages in their order of arrival once there are count of them.
func (in *inbox) await(t *testing.T, count int) (messages []string) {
	t.Helper()
	err := fleet.Await(t.Context(), time.Minute, func(context.Context) error {
		in.mu.Lock()
		defer in.mu.Unlock()
		messages = slices.Clone(in.mu.messages)
		if len(messages) < count {
			return fmt.Errorf("%d messages, want %d: %s", len(messages), count, messages)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return messages
}

func (in *inbox) serveSMTP(t *testing.T, conn net.Conn) {
	t.Helper()
	defer func() { _ = conn.Close() }()
	_ = conn.SetDeadline(time.Now().Add(time.Minute))
	session := textproto.NewConn(conn)
	var envelope []string
	for reply := "220 inbox"; session.PrintfLine("%s", reply) == nil; {
		line, err := session.ReadLine()
		if err != nil {
			return
		}
		reply = "250 ok"
		switch verb, _, _ := strings.Cut(line, " "); verb {
		case "MAIL", "RCPT":
			envelope = append(envelope, line)
		case "QUIT":
			reply = "221 bye"
		case "DATA":
			_ = session.PrintfLine("354 go on")
			text, err := session.ReadDotBytes()
			if err != nil {
				return
			}
			message, err := parseMail(string(text))
			if err != nil {
				t.Errorf("an e-mail is malformed: %v", err)
				return
			}
			message["envelope"] = envelope
			in.add("/smtp", message)
		}
	}
}

// parseMail returns the headers and the decoded lines of each part, without what is random: date, ID and boundary.
func parseMail(text string) (map[string][]string, error) {
	message, err := mail.ReadMessage(strings.NewReader(text))
	if err != nil {
		return nil, err
	}
	kind, parameters, err := mime.ParseMediaType(message.Header.Get("Content-Type"))
	if err != nil {
		return nil, err
	}
	fields := map[string][]string(message.Header)
	fields["Content-Type"] = []string{kind}
	delete(fields, "Date")
	delete(fields, "Message-Id")
	parts := multipart.NewReader(message.Body, parameters["boundary"])
	for part, err := parts.NextPart(); err == nil; part, err = parts.NextPart() {
		content, err := io.ReadAll(part)
		if err != nil {
			return nil, err
		}
		fields[part.Header.Get("Content-Type")] = strings.Split(string(content), "\n")
	}
	return fields, nil
}
