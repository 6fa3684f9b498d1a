// Package objectstore implements outbound.ObjectStore for a directory, which may be shared by the nodes, and for S3.
package objectstore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/url"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

const stallTimeoutDefault = 30 * time.Second

// Options configures access to stores. All but StallTimeout apply to S3 only.
type Options struct {
	// Endpoint is the http or https URL of the service. It has no default.
	Endpoint string
	// Region is asked from the service if it is empty.
	Region string

	AccessKeyID     string
	SecretAccessKey string
	SessionToken    string
	// InstanceCredentials allows asking the platform (EC2, ECS, EKS) for credentials if there is no access key.
	InstanceCredentials bool
	// MetadataEndpoint replaces the platform's address for InstanceCredentials.
	MetadataEndpoint string

	// ConditionsOptional allows writes without If-None-Match to a service that does not implement it. That suits
	// backups, but not the archive, whose writers rely on the condition to exclude each other.
	ConditionsOptional bool

	// StallTimeout is how long a transfer may make no progress, or be throttled; 0: 30 seconds.
	StallTimeout time.Duration
}

var scheme = regexp.MustCompile(`^([A-Za-z][A-Za-z0-9+.-]*)://`)

// Scheme returns the scheme of location in lower case, or "" if location is a path and not a URL.
func Scheme(location string) string {
	match := scheme.FindStringSubmatch(location)
	if match == nil {
		return ""
	}
	return strings.ToLower(match[1])
}

// Open returns the store at location: an absolute path, file:///path or s3://bucket/prefix. It does no I/O, and returns
// Invalid (object_store_url) if location or the options that it needs are wrong.
func Open(location string, options Options) (outbound.ObjectStore, error) {
	const expected = "expected an absolute path or s3://bucket/prefix"
	options.StallTimeout = cmp.Or(options.StallTimeout, stallTimeoutDefault)
	kind := Scheme(location)
	if kind == "" {
		if !filepath.IsAbs(location) {
			return nil, invalidURL("%q is a relative path; %s", location, expected)
		}
		return newDirectory(location, options.StallTimeout), nil
	}
	if kind != "s3" && kind != "file" {
		return nil, invalidURL("%s:// is not supported; %s", kind, expected)
	}
	u, err := url.Parse(location)
	if err != nil || u.User != nil || strings.ContainsAny(location, "?#") { // not shown: it may hold a key
		return nil, invalidURL("the URL is malformed, or has a user, a query or a fragment; %s", expected)
	}
	if kind == "s3" {
		return newBucket(u.Host, strings.Trim(u.Path, "/"), options)
	}
	if u.Host != "" || u.Path == "" {
		return nil, invalidURL("%q names a host or no path; expected file:///path", location)
	}
	return newDirectory(u.Path, options.StallTimeout), nil
}

func invalidURL(format string, args ...any) error {
	return fault.Newf(fault.Invalid, "object_store_url", format, args...)
}

// isName reports whether name can be an object's name. A directory store keeps its own files under hidden names.
func isName(name string) bool {
	return fs.ValidPath(name) && !strings.Contains("/"+name, "/.")
}

// errStalled is the cause of a transfer that was given up.
var errStalled = errors.New("no progress")

func stalled(timeout time.Duration) error { return fmt.Errorf("%w for %v", errStalled, timeout) }

// address is the URL of a store, and makes the errors that name it.
type address string

// URL implements outbound.ObjectStore.
func (a address) URL() string { return string(a) }

func (a address) checkName(name string) error {
	if isName(name) {
		return nil
	}
	return fault.Newf(fault.Invalid, "object_name",
		"%q is no name for an object in %s; expected a relative path without hidden elements", name, a)
}

func (a address) exists(name string) error {
	return fault.Newf(fault.Conflict, outbound.CodeObjectExists, "%s/%s exists already", a, name)
}

func (a address) missing(name string) error {
	return fault.Newf(fault.NotFound, outbound.CodeObjectMissing, "%s/%s does not exist", a, name)
}

// unavailable returns the error of an operation that failed. It has the cause as text only: an io.ErrUnexpectedEOF of
// the network must not look like a truncated object.
func (a address) unavailable(ctx context.Context, verb, name string, cause error) error {
	if errors.Is(ctx.Err(), context.Canceled) {
		return context.Cause(ctx)
	}
	return fault.Newf(fault.Unavailable, outbound.CodeObjectStore, "cannot %s %s/%s: %v", verb, a, name, cause)
}
