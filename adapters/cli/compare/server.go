package compare

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/prometheus/common/model"

	"github.com/raftmetrics/raftmetrics/adapters/cli/client"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// requestTimeout exceeds the default timeout of queries in both servers.
const requestTimeout = 150 * time.Second

// server is one side of a round.
type server struct {
	name   string // for errors; empty for the cluster
	client *client.Client

	build   struct{ Version, Revision string }
	runtime struct {
		StartTime        time.Time
		StorageRetention string
	}
	flags   map[string]string
	now     time.Time
	uptime  time.Duration
	targets []target
	rules   map[string]*rule
}

// load reads the state of the server.
func (s *server) load(ctx context.Context) error {
	var (
		clock   struct{ Result model.Scalar }
		targets struct{ ActiveTargets []target }
		rules   struct{ Groups []group }
	)
	for _, part := range []struct {
		path string
		data any
	}{
		{"status/buildinfo", &s.build},
		{"status/runtimeinfo", &s.runtime},
		{"targets?state=active", &targets},
		{"rules", &rules},
		{"query?query=1", &clock},
	} {
		if err := s.fetch(ctx, client.Request{Path: part.path}, part.data); err != nil {
			return err
		}
	}
	s.now = clock.Result.Timestamp.Time()
	s.uptime = s.now.Sub(s.runtime.StartTime)
	s.targets = targets.ActiveTargets
	s.rules = indexRules(rules.Groups)
	return nil
}

// FetchPrometheus decodes the data in Prometheus' response to a request under /api/v1. Its errors omit the URL.
func FetchPrometheus(ctx context.Context, prometheus *client.Client, r client.Request, data any) error {
	return (&server{name: "Prometheus", client: prometheus}).fetch(ctx, r, data)
}

// fetch decodes the data in the response to a request under /api/v1.
func (s *server) fetch(ctx context.Context, r client.Request, data any) error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	r.Path = "/api/v1/" + r.Path
	body, err := s.client.Fetch(ctx, r)
	if err == nil {
		response := struct {
			Status string
			Data   any
		}{Data: data}
		if json.Unmarshal(body, &response) != nil || response.Status != "success" {
			err = fmt.Errorf("the response to %s is not that of Prometheus' API", r.Path)
		}
	}
	if err == nil || s.name == "" {
		return err
	}
	// The URL may have a password, and the client's advice is about the cluster's flags.
	reason, _, _ := strings.Cut(strings.ReplaceAll(err.Error(), s.client.URL(), "its URL"), "; ")
	if fault.KindOf(err) == fault.Unauthenticated {
		reason += "; give --prometheus-token, or a user and password in the URL"
	}
	return fault.New(fault.Unavailable, fault.From(err).Code(), s.name+": "+reason)
}

// query evaluates an expression at the round's time, and at so many parts of the window before it.
func (r *round) query(ctx context.Context, s *server, expression string, parts int) (model.Matrix, error) {
	part := (windowSteps * r.step / windowParts).Truncate(time.Millisecond)
	form := url.Values{
		"query": {expression}, "step": {strconv.FormatFloat(part.Seconds(), 'f', -1, 64)},
		"start": {formatTime(r.at.Add(-time.Duration(parts) * part))}, "end": {formatTime(r.at)},
	}
	var data struct{ Result model.Matrix }
	err := s.fetch(ctx, client.Request{
		Method: http.MethodPost, Path: "query_range", Body: []byte(form.Encode()),
		ContentType: "application/x-www-form-urlencoded",
	}, &data)
	return data.Result, err
}

func formatTime(at time.Time) string { return at.UTC().Format(time.RFC3339Nano) }

// isQueryError reports whether a server could not evaluate one expression, so that others are worth trying.
func isQueryError(err error) bool {
	code := fault.From(err).Code()
	return code == "execution" || code == "bad_data" || code == "timeout"
}
