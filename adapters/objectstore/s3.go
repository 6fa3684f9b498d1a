package objectstore

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/minio/minio-go/v7/pkg/s3utils"

	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

const (
	// requestAttempts bounds the attempts of a request that fails transiently; the client waits up to 1 s between them.
	requestAttempts = 4
	// causeBytesMax bounds what an error quotes of a response.
	causeBytesMax = 300
)

// bucket stores each object under a prefix in an S3 bucket, which it never creates.
type bucket struct {
	address
	client    *minio.Core
	name      string
	prefix    string // empty, or ends in a slash
	partBytes int    // the least size of the parts of an upload
	secrets   []string

	stallTimeout       time.Duration
	conditionsOptional bool
	lacksConditions    atomic.Bool // the service has said so, and they are optional
}

var _ outbound.ObjectStore = (*bucket)(nil)

func newBucket(name, prefix string, options Options) (outbound.ObjectStore, error) {
	if s3utils.CheckValidBucketName(name) != nil || strings.Contains(name, ":") {
		return nil, invalidURL("the URL has no valid bucket name; expected s3://bucket/prefix, " +
			"with the service's address in AWS_ENDPOINT_URL")
	}
	if prefix != "" && !isName(prefix) {
		return nil, invalidURL("the prefix %q has an empty or hidden element; expected s3://bucket/prefix", prefix)
	}
	client, err := newClient(options)
	if err != nil {
		return nil, err
	}
	b := &bucket{
		address: address(strings.TrimSuffix("s3://"+name+"/"+prefix, "/")),
		client:  client, name: name, partBytes: partBytesMin,
		secrets:            []string{options.SecretAccessKey, options.SessionToken},
		stallTimeout:       options.StallTimeout,
		conditionsOptional: options.ConditionsOptional,
	}
	if prefix != "" {
		b.prefix = prefix + "/"
	}
	return b, nil
}

func newClient(options Options) (*minio.Core, error) {
	const expected = "expected the service's address, such as https://s3.eu-west-1.amazonaws.com"
	if options.Endpoint == "" {
		return nil, invalidURL("s3:// needs AWS_ENDPOINT_URL; %s", expected)
	}
	endpoint, err := url.Parse(strings.TrimSuffix(options.Endpoint, "/"))
	if err != nil || endpoint.Scheme != "http" && endpoint.Scheme != "https" ||
		*endpoint != (url.URL{Scheme: endpoint.Scheme, Host: endpoint.Host}) {
		return nil, invalidURL("AWS_ENDPOINT_URL is not of the form http(s)://host[:port]; %s", expected)
	}
	keys, err := credentialsOf(options)
	if err != nil {
		return nil, err
	}
	secure := endpoint.Scheme == "https"
	transport, err := minio.DefaultTransport(secure)
	if err != nil {
		return nil, fmt.Errorf("make the transport for S3: %w", err)
	}
	transport.MaxIdleConnsPerHost = transport.MaxIdleConns // Queries fetch in bursts, and handshakes take round trips.
	transport.ExpectContinueTimeout = continueTimeout
	transport.ResponseHeaderTimeout = 0 // stallTransport has the limit, which is longer for a completion.
	watched := stallTransport{next: transport, timeout: options.StallTimeout}
	client, err := minio.NewCore(endpoint.Host, &minio.Options{
		Creds: keys, Secure: secure, Region: options.Region, MaxRetries: requestAttempts,
		Transport: throttleTransport{next: continueTransport{next: watched}, timeout: options.StallTimeout},
	})
	if err != nil {
		return nil, invalidURL("AWS_ENDPOINT_URL has no valid host; %s", expected)
	}
	client.SetS3EnableDualstack(false) // or it would call another host than the one that was named
	return client, nil
}

func credentialsOf(o Options) (*credentials.Credentials, error) {
	switch {
	case o.AccessKeyID != "" && o.SecretAccessKey != "":
		return credentials.NewStaticV4(o.AccessKeyID, o.SecretAccessKey, o.SessionToken), nil
	case o.AccessKeyID == "" && o.SecretAccessKey == "" && o.InstanceCredentials:
		// The transport for S3 discards the response to a PUT, in which EC2 returns its session token (IMDSv2).
		client := &http.Client{Timeout: o.StallTimeout}
		return credentials.New(
			role{&credentials.IAM{Client: client, Endpoint: o.MetadataEndpoint, Region: o.Region}},
		), nil
	}
	return nil, invalidURL("s3:// needs both AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, " +
		"or neither and S3_INSTANCE_CREDENTIALS=true")
}

// role provides the credentials of an instance, task or pod. Its errors would otherwise seem to come from the bucket.
type role struct{ *credentials.IAM }

// RetrieveWithCredContext implements credentials.Provider.
func (r role) RetrieveWithCredContext(c *credentials.CredContext) (credentials.Value, error) {
	value, err := r.IAM.RetrieveWithCredContext(c)
	if err != nil {
		return value, fmt.Errorf("get the role's credentials for S3_INSTANCE_CREDENTIALS: %w", err)
	}
	return value, nil
}

// Init implements outbound.ObjectStore. A prefix needs no preparation, and a missing bucket fails every request.
func (b *bucket) Init(context.Context) error { return nil }

// List implements outbound.ObjectStore.
func (b *bucket) List(ctx context.Context, prefix string, visit func(outbound.ObjectInfo) error) error {
	options := minio.ListObjectsOptions{Prefix: b.prefix + prefix, Recursive: true, FetchOwner: new(false)}
	for object := range b.client.ListObjectsIter(ctx, b.name, options) {
		if object.Err != nil {
			return b.failed(ctx, "list", prefix, object.Err)
		}
		name := strings.TrimPrefix(object.Key, b.prefix)
		if !isName(name) {
			continue // such as the marker of a folder, which consoles create
		}
		info := outbound.ObjectInfo{Name: name, Bytes: object.Size, Modified: object.LastModified}
		if err := visit(info); err != nil {
			return err
		}
	}
	if err := ctx.Err(); err != nil { // The client then ends the listing as if it were complete.
		return b.failed(ctx, "list", prefix, err)
	}
	return nil
}

// Delete implements outbound.ObjectStore.
func (b *bucket) Delete(ctx context.Context, name string) error {
	if err := b.checkName(name); err != nil {
		return err
	}
	err := b.client.RemoveObject(ctx, b.name, b.prefix+name, minio.RemoveObjectOptions{})
	if err != nil && !isNoSuchKey(err) {
		return b.failed(ctx, "delete", name, err)
	}
	return nil
}

// isNoSuchKey reports whether the service itself has said that an object is missing. The client gives the same code to
// any other 404, such as that of a proxy whose service is restarting.
func isNoSuchKey(err error) bool {
	response := minio.ToErrorResponse(err)
	return response.Code == minio.NoSuchKey && hasDocument(response)
}

func hasDocument(response minio.ErrorResponse) bool { return response.XMLName.Local != "" }

// describeResponse returns what an error response says, without the codes that the client has guessed from its status.
func describeResponse(response minio.ErrorResponse) string {
	status := response.StatusCode
	if !hasDocument(response) && (status == http.StatusNotFound || status == http.StatusForbidden) {
		return fmt.Sprintf(
			"%d %s, without an error document of S3, perhaps from a proxy",
			status,
			http.StatusText(status),
		)
	}
	return strings.TrimSuffix(response.Code+": "+response.Message, ": ")
}

// failed returns the error of a request. The response may be anybody's page, so it is cut, quoted and rid of secrets.
func (b *bucket) failed(ctx context.Context, verb, name string, err error) error {
	if response, ok := errors.AsType[minio.ErrorResponse](err); ok {
		text := describeResponse(response)
		for _, secret := range b.secrets {
			if secret != "" {
				text = strings.ReplaceAll(text, secret, "(hidden)")
			}
		}
		err = errors.New("the service responded " + strconv.Quote(text[:min(len(text), causeBytesMax)]))
	}
	return b.unavailable(ctx, verb, name, err)
}
