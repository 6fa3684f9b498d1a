package releases

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/node"
	"github.com/raftmetrics/raftmetrics/tests/support/node/nodetest"
)

const (
	// requestMax bounds one request or run.
	requestMax = time.Minute
	// tokenMark stands for the token in requests, and basicMark for user and password of which it is the latter.
	tokenMark, basicMark = "{token}", "{basic}"
	// noHeader is the value of a header that is omitted.
	noHeader = "none"
	// binaryMark begins a binary body.
	binaryMark = "base64:"
)

// server is a node of the program under test, with its client.
type server struct {
	url, token, folder string
	client             http.Client
	process            *node.Process
}

// start runs a new node without a token of its own.
func start(t *testing.T) *server {
	t.Helper()
	return startOn(t, t.TempDir(), "SHARDS=2", "METRIC_SPREAD=2", "POSTGRES_PORT=0")
}

// startOn runs a node on a data directory.
func startOn(t *testing.T, data string, environment ...string) *server {
	t.Helper()
	environment = append([]string{"DUCKDB_THREADS=1", "DUCKDB_MEMORY_LIMIT=256MiB"}, environment...)
	p, err := node.Start(context.Background(), nodetest.Binary(), data, environment...)
	if err != nil {
		t.Fatal(err)
	}
	s := &server{url: p.URL, token: node.Token, folder: t.TempDir(), process: p, client: http.Client{
		Timeout: requestMax, Transport: &http.Transport{DisableCompression: true},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}}
	t.Cleanup(func() {
		s.client.CloseIdleConnections()
		p.Kill()
	})
	return s
}

// execAll returns the requests with their responses.
func (s *server) execAll(ctx context.Context, requests []exchange) ([]exchange, error) {
	exchanges := slices.Clone(requests)
	for i := range exchanges {
		var err error
		if exchanges[i].response, err = s.exec(ctx, exchanges[i].request); err != nil {
			return nil, fmt.Errorf("%s: %w", exchanges[i].request, err)
		}
	}
	return exchanges, nil
}

func (s *server) exec(ctx context.Context, request string) (response, error) {
	basic := base64.StdEncoding.EncodeToString([]byte("any:" + s.token))
	request = strings.NewReplacer(tokenMark, s.token, basicMark, basic).Replace(request)
	if command, is := strings.CutPrefix(request, "$ "); is {
		return s.run(ctx, strings.Fields(command))
	}
	if statement, is := strings.CutPrefix(request, postgresMark); is {
		return s.query(ctx, statement)
	}
	return s.send(ctx, request)
}

var headerLine = regexp.MustCompile(`^([A-Z][A-Za-z-]+): (.*)$`)

// send sends the request that text describes.
func (s *server) send(ctx context.Context, text string) (a response, err error) {
	first, rest, _ := strings.Cut(text, "\n")
	method, target, _ := strings.Cut(first, " ")
	header := http.Header{"Authorization": {"Bearer " + s.token}}
	for {
		line, more, _ := strings.Cut(rest, "\n")
		found := headerLine.FindStringSubmatch(line)
		if found == nil {
			break
		}
		header.Set(found[1], found[2])
		if found[2] == noHeader {
			header.Del(found[1])
		}
		rest = more
	}
	if encoded, is := strings.CutPrefix(rest, binaryMark); is {
		body, err := base64.StdEncoding.DecodeString(encoded)
		if err != nil {
			return a, err
		}
		rest = string(body)
	}
	req, err := http.NewRequestWithContext(ctx, method, s.url+target, strings.NewReader(rest))
	if err != nil {
		return a, err
	}
	req.Header = header
	resp, err := s.client.Do(req)
	if err != nil {
		return a, err
	}
	defer func() { err = errors.Join(err, resp.Body.Close()) }()
	body, err := io.ReadAll(resp.Body)
	if err != nil {
		return a, err
	}
	if resp.Header.Get("X-Request-Id") == "" {
		return a, errors.New("the response has no X-Request-Id")
	}
	return response{
		status: resp.StatusCode, header: headersOf(resp.Header),
		body:   read(resp.Header.Get("Content-Type"), string(body)),
		absent: resp.StatusCode == http.StatusNotFound && strings.Contains(string(body), `"route_not_found"`),
	}, nil
}

// headersOf returns the headers that programs read: not those of the connection, nor those for browsers.
func headersOf(all http.Header) map[string]any {
	header := map[string]any{}
	for name, values := range all {
		switch value := strings.Join(values, ", "); {
		case name == "Allow":
			methods := map[string]any{}
			for method := range strings.SplitSeq(value, ", ") {
				methods[method] = true
			}
			header[name] = methods
		case name == "X-Content-Type-Options", name == "X-Request-Id":
		case strings.HasPrefix(name, "X-"),
			slices.Contains([]string{"Content-Type", "Location", "Retry-After", "Www-Authenticate"}, name):
			header[name] = value
		}
	}
	return header
}

// unknownWord is what the program says about a command or flag that it does not have.
var unknownWord = regexp.MustCompile(`unknown (command|flag)`)

// run runs the program with words, of which the first may be variables. It finds the node by PORT.
func (s *server) run(ctx context.Context, words []string) (a response, err error) {
	ctx, cancel := context.WithTimeout(ctx, requestMax)
	defer cancel()
	at, err := url.Parse(s.url)
	if err != nil {
		return a, err
	}
	variables := slices.IndexFunc(words, func(w string) bool { return !regexp.MustCompile(`^[A-Z_]+=`).MatchString(w) })
	cmd := exec.CommandContext(ctx, nodetest.Binary(), words[variables:]...)
	cmd.Dir, cmd.Env = s.folder, append([]string{"PORT=" + at.Port()}, words[:variables]...)
	out, err := cmd.Output()
	exit, failed := errors.AsType[*exec.ExitError](err)
	if err != nil && !failed {
		return a, err
	}
	a.absent = failed && unknownWord.Match(exit.Stderr)
	a.status = cmd.ProcessState.ExitCode()
	switch {
	case slices.Contains(words, "--help"):
		a.body = namesIn(string(out))
	case len(out) > 0:
		a.body = linesOf(string(out))
	}
	return a, nil
}
