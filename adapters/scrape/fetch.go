package scrape

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strconv"
	"strings"
	"sync"

	"github.com/klauspost/compress/gzip"
	httpconfig "github.com/prometheus/common/config"
	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/config"
	"github.com/prometheus/prometheus/scrape"
)

// BodyReservation is the memory that one response body reserves.
type BodyReservation interface {
	// Reach reserves memory for size bytes in total, and returns how many it reserved, or false if there is not enough.
	Reach(size int64) (int64, bool)
	// End marks the body as complete. It returns false if the memory was revoked because the body arrived too slowly.
	End() bool
	// Close releases the memory.
	Close()
}

var (
	errBodySize = errors.New("body size limit exceeded")
	errMemory   = errors.New(
		"the node's memory for bodies is full; set body_size_limit for targets with large responses, " +
			"or spread the load over more nodes",
	)
)

// fetcher fetches the metrics of one target. It is not safe for concurrent use.
type fetcher struct {
	client     *http.Client
	request    *http.Request
	bytesMax   int64 // 0: no limit
	reserve    func(abort func()) (BodyReservation, bool)
	compressed *gzip.Reader
	last       int // size of the last body
}

// newClient returns a client for the targets of a job. socket is the path of a Unix socket, or empty.
func newClient(job *config.ScrapeConfig, socket string) (*http.Client, error) {
	var options []httpconfig.HTTPClientOption
	if socket != "" {
		options = append(options,
			httpconfig.WithDialContextFunc(func(ctx context.Context, _, _ string) (net.Conn, error) {
				return (&net.Dialer{}).DialContext(ctx, "unix", socket)
			}))
	}
	return httpconfig.NewClientFromConfig(job.HTTPClientConfig, job.JobName, options...)
}

// newFetcher returns a fetcher for a target. The /metrics of a cluster node is fetched through Config.Nodes, not over
// HTTP.
func newFetcher(ctx context.Context, f *activeTarget, c *Config) (*fetcher, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, f.target.URL().String(), http.NoBody)
	if err != nil {
		return nil, err
	}
	client, err := f.job.client(f.target.GetValue(scrape.UnixSocketLabel))
	if err != nil {
		return nil, err
	}
	if node, ok := f.node(ctx, c.Nodes); ok {
		client, request.URL.Host = &http.Client{Transport: c.Nodes}, node
	}
	job := f.job.config
	escaping, err := config.ToEscapingScheme(job.MetricNameEscapingScheme, job.MetricNameValidationScheme)
	if err != nil {
		return nil, err
	}
	request.Header.Set("Accept", acceptHeader(job.ScrapeProtocols, escaping))
	request.Header.Set("Accept-Encoding", "identity")
	if job.EnableCompression {
		request.Header.Set("Accept-Encoding", "gzip")
	}
	request.Header.Set("User-Agent", scrape.UserAgent)
	request.Header.Set("X-Prometheus-Scrape-Timeout-Seconds", strconv.FormatFloat(f.timeout.Seconds(), 'f', -1, 64))
	return &fetcher{client: client, request: request, bytesMax: int64(job.BodySizeLimit), reserve: c.ReserveBody}, nil
}

// node returns the name of the node whose /metrics the target is, if it is one.
func (f *activeTarget) node(ctx context.Context, nodes Nodes) (name string, ok bool) {
	address := f.target.URL()
	if f.job.ofNodes {
		return address.Host, true
	}
	direct := f.job.config.HTTPClientConfig.ProxyURL.URL == nil && f.target.GetValue(scrape.UnixSocketLabel) == ""
	if !direct || address.Path != "/metrics" {
		return "", false
	}
	defaultPort := "80"
	if address.Scheme == "https" {
		defaultPort = "443"
	}
	return nodes.NodeAt(ctx, address.Hostname(), cmp.Or(address.Port(), defaultPort))
}

// acceptHeader returns the Accept header for the protocols, in order of preference.
func acceptHeader(protocols []config.ScrapeProtocol, escaping model.EscapingScheme) string {
	weight := len(config.ScrapeProtocolsHeaders) + 1
	var header strings.Builder
	for _, p := range protocols {
		header.WriteString(config.ScrapeProtocolsHeaders[p])
		if p == config.PrometheusText1_0_0 || p == config.OpenMetricsText1_0_0 || p == config.OpenMetricsText2_0_0 ||
			p == config.OpenMetricsText2_0_0_rc {
			header.WriteString(";" + model.EscapingKey + "=" + escaping.String())
		}
		fmt.Fprintf(&header, ";q=0.%d,", weight)
		weight--
	}
	fmt.Fprintf(&header, "*/*;q=0.%d", weight)
	return header.String()
}

// fetch reads the response body into into, and returns the reservation of its memory. The caller closes the reservation
// unless it is nil.
func (f *fetcher) fetch(
	ctx context.Context, into *bytes.Buffer,
) (contentType string, reservation BodyReservation, err error) {
	ctx, abort := context.WithCancel(ctx)
	defer abort()
	response, err := f.client.Do(f.request.WithContext(ctx))
	if err != nil {
		return "", nil, err
	}
	defer func() {
		_, _ = io.Copy(io.Discard, io.LimitReader(response.Body, 64<<10)) // so that the connection can be reused
		_ = response.Body.Close()
	}()
	if response.StatusCode != http.StatusOK {
		return "", nil, fmt.Errorf("server returned HTTP status %s", response.Status)
	}
	reservation, free := f.reserve(abort)
	if !free {
		return "", nil, errMemory
	}
	var from io.Reader = response.Body
	if response.Header.Get("Content-Encoding") == "gzip" {
		if f.compressed == nil {
			f.compressed = new(gzip.Reader)
		}
		if err := f.compressed.Reset(response.Body); err != nil {
			return "", reservation, err
		}
		from = f.compressed
	}
	if err := f.read(from, into, reservation); err != nil {
		return "", reservation, err
	}
	f.last = into.Len()
	return response.Header.Get("Content-Type"), reservation, nil
}

// chunk is a part of a body that is longer than expected.
type chunk [256 << 10]byte

// chunks pools the chunks, so that a target with an endless response reuses the same memory.
var chunks = sync.Pool{New: func() any { return new(chunk) }}

// read reads the whole body, reserving memory as it arrives. Data beyond the expected length is collected in chunks and
// copied once the body is complete, because a growing buffer would take several times the reserved memory.
func (f *fetcher) read(from io.Reader, into *bytes.Buffer, reservation BodyReservation) error {
	reserved, ok := reservation.Reach(int64(f.last))
	if !ok {
		return errMemory
	}
	into.Grow(f.last + f.last/16 + bytes.MinRead)
	free := into.AvailableBuffer()
	free = free[:cap(free)]
	expected := free
	var more []*chunk
	defer func() {
		for _, c := range more {
			chunks.Put(c)
		}
	}()
	size := 0
	for complete := false; !complete; {
		if len(free) == 0 {
			c, _ := chunks.Get().(*chunk)
			more, free = append(more, c), c[:]
		}
		n, err := from.Read(free)
		free, size, complete = free[n:], size+n, errors.Is(err, io.EOF)
		if int64(size) > reserved {
			reserved, ok = reservation.Reach(int64(size))
			if !ok {
				return errMemory
			}
		}
		if f.bytesMax > 0 && int64(size) >= f.bytesMax {
			return errBodySize
		}
		if err != nil && !complete {
			return err
		}
	}
	if !reservation.End() {
		return errMemory
	}
	into.Write(expected[:min(size, len(expected))])
	into.Grow(size - into.Len())
	for _, c := range more {
		into.Write(c[:min(size-into.Len(), len(c))])
	}
	return nil
}
