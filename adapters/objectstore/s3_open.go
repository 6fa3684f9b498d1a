package objectstore

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/minio/minio-go/v7"
)

// Open implements outbound.ObjectStore.
func (b *bucket) Open(ctx context.Context, name string) (io.ReadCloser, error) {
	if err := b.checkName(name); err != nil {
		return nil, err
	}
	body, info, _, err := b.client.GetObject(ctx, b.name, b.prefix+name, minio.GetObjectOptions{})
	switch {
	case isNoSuchKey(err):
		return nil, b.missing(name)
	case err != nil:
		return nil, b.failed(ctx, "read", name, err)
	}
	return &download{ctx: ctx, store: b, name: name, etag: info.ETag, size: info.Size, body: body}, nil
}

// download reads an object, and resumes a transfer that is cut off: services close the connection of a reader that
// pauses.
type download struct {
	ctx   context.Context //nolint:containedctx // Read has no context
	store *bucket
	name  string
	etag  string
	size  int64

	body   io.ReadCloser
	offset int64
	err    error

	stalls      int   // without much progress between them
	stallOffset int64 // of the last one
}

// progressBytesMin is how much a download must get between two stalls for the earlier ones to be forgotten.
const progressBytesMin = 1 << 20

// Read implements io.Reader.
func (d *download) Read(b []byte) (int, error) {
	for attempt := 1; d.err == nil; attempt++ {
		n, err := d.body.Read(b)
		d.offset += int64(n)
		switch {
		case n > 0 || err == nil: // An error comes again with the next call.
			return n, nil
		case d.offset == d.size || d.size < 0 && errors.Is(err, io.EOF):
			return 0, io.EOF
		case attempt < requestAttempts:
			err = d.resume(err)
		}
		if err != nil {
			d.err = d.store.failed(d.ctx, "read", d.name, err)
		}
	}
	return 0, d.err
}

// resume requests the rest of the object after an error, unless the service keeps stalling after a few bytes.
func (d *download) resume(cause error) error {
	if errors.Is(cause, errStalled) {
		if d.offset-d.stallOffset >= progressBytesMin {
			d.stalls = 0
		}
		d.stalls++
		d.stallOffset = d.offset
		if d.stalls >= requestAttempts {
			return cause
		}
	}
	var options minio.GetObjectOptions
	options.Set("Range", fmt.Sprintf("bytes=%d-", d.offset))
	body, info, header, err := d.store.client.GetObject(d.ctx, d.store.name, d.store.prefix+d.name, options)
	if err != nil {
		return err
	}
	_ = d.body.Close() // It has failed already.
	d.body = body
	if info.ETag != d.etag || !strings.HasPrefix(header.Get("Content-Range"), fmt.Sprintf("bytes %d-", d.offset)) {
		return errors.New("the transfer was cut off, and the service did not resume it with the same content")
	}
	return nil
}

// Close implements io.Closer.
func (d *download) Close() error { return d.body.Close() }
