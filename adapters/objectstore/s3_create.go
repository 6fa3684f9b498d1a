package objectstore

import (
	"bytes"
	"context"
	"crypto/md5" //nolint:gosec // Content-MD5 is the checksum that every S3 service verifies.
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net/http"
	"time"

	"github.com/minio/minio-go/v7"
)

// S3 allows 10,000 parts, and Cloudflare R2 requires all but the last to be of one size. An upload holds one part in
// memory. It chooses their size so that the announced size takes partsPlanned. A stream that outgrows partsEqualMax
// continues with the largest parts, so that a wrong estimate does not fail it where sizes may differ.
const (
	partBytesMin  = 8 << 20
	partBytesMax  = 256 << 20
	partsPlanned  = 1500
	partsEqualMax = 4000
	partsMax      = 10_000
)

// uploadWriter is the writer of an upload.
type uploadWriter struct {
	*partWriter
	upload *upload
}

// ExpectBytes serves outbound.AnnounceSize.
func (w uploadWriter) ExpectBytes(bytes int64) {
	if len(w.upload.parts) == 0 {
		w.partBytes = max(w.partBytes, int(min(bytes/partsPlanned, partBytesMax)))
	}
}

const (
	// uploadMetadata names the metadata by which an upload recognizes its own object.
	uploadMetadata = "Raftmetrics-Upload"
	// abortTimeout bounds the removal of the parts of a failed upload.
	abortTimeout = 5 * time.Second
)

// upload writes one object. It does not use the client's PutObject, which omits If-None-Match from the request that
// completes a multipart upload.
type upload struct {
	store *bucket
	name  string
	key   string
	token string // random, stored with the object
	id    string // of the multipart upload, once there is one
	parts []minio.CompletePart
	bytes int64 // of the parts
}

// Create implements outbound.ObjectStore.
func (b *bucket) Create(ctx context.Context, name string, write func(io.Writer) error) error {
	if err := b.checkName(name); err != nil {
		return err
	}
	u := &upload{store: b, name: name, key: b.prefix + name, token: rand.Text()}
	// Asking first saves a transfer, and protects the object on services that ignore If-None-Match. The response to a HEAD
	// has no body, so the cause of a rejection is left to the write.
	switch _, err := u.storedToken(ctx); {
	case err == nil:
		return b.exists(name)
	case !isRejection(err):
		return b.failed(ctx, "write", name, err)
	}
	defer u.abort(ctx)
	out := &partWriter{partBytes: b.partBytes}
	out.flush = func(part []byte) error {
		err := u.putPart(ctx, part)
		if len(u.parts) == partsEqualMax {
			out.partBytes = partBytesMax
		}
		return err
	}
	rest, err := out.collect(func(io.Writer) error { return write(uploadWriter{out, u}) })
	if err != nil {
		return err
	}
	if u.id == "" {
		return u.commit(ctx, u.options(), func(o minio.PutObjectOptions) error { return u.put(ctx, rest, o) })
	}
	if err := u.putPart(ctx, rest); err != nil {
		return err
	}
	return u.commit(ctx, minio.PutObjectOptions{}, func(o minio.PutObjectOptions) error { return u.complete(ctx, o) })
}

// isRejection reports whether a response has a status of 4xx, and is not throttling.
func isRejection(err error) bool {
	status := minio.ToErrorResponse(err).StatusCode
	return status >= http.StatusBadRequest && status < http.StatusInternalServerError && !isThrottling(status)
}

func isNotImplemented(err error) bool {
	response := minio.ToErrorResponse(err)
	return response.StatusCode == http.StatusNotImplemented || response.Code == minio.NotImplemented
}

// ifAbsent adds the condition that the name is free.
func ifAbsent(options minio.PutObjectOptions) minio.PutObjectOptions {
	options.SetMatchETagExcept("*")
	return options
}

// commit sends the request that creates the object. If it has to go without its condition, the service must first say
// that the name is free.
func (u *upload) commit(
	ctx context.Context, options minio.PutObjectOptions, send func(minio.PutObjectOptions) error,
) error {
	b := u.store
	if !b.lacksConditions.Load() {
		err := send(ifAbsent(options))
		if !b.conditionsOptional || !isNotImplemented(err) {
			return u.settle(ctx, err)
		}
		b.lacksConditions.Store(true) // Otherwise each object would be sent twice.
	}
	switch body, _, _, err := b.client.GetObject(ctx, b.name, u.key, minio.GetObjectOptions{}); {
	case err == nil:
		_ = body.Close() // Nothing was read.
		return b.exists(u.name)
	case !isNoSuchKey(err):
		return b.failed(ctx, "write", u.name, err)
	}
	return u.settle(ctx, send(options))
}

func (u *upload) storedToken(ctx context.Context) (string, error) {
	info, err := u.store.client.StatObject(ctx, u.store.name, u.key, minio.StatObjectOptions{})
	return info.Metadata.Get("X-Amz-Meta-" + uploadMetadata), err
}

// options returns the options of a request that begins an object. Without DisableContentSha256 the client would use
// chunked signatures over http, which not every service reads; the signed Content-MD5 covers the content.
func (u *upload) options() minio.PutObjectOptions {
	return minio.PutObjectOptions{UserMetadata: map[string]string{uploadMetadata: u.token}, DisableContentSha256: true}
}

func contentMD5(content []byte) string {
	sum := md5.Sum(content) //nolint:gosec // See the import.
	return base64.StdEncoding.EncodeToString(sum[:])
}

func (u *upload) put(ctx context.Context, content []byte, options minio.PutObjectOptions) error {
	_, err := u.store.client.PutObject(withContent(ctx, content), u.store.name, u.key,
		bytes.NewReader(content), int64(len(content)), contentMD5(content), "", options)
	return err
}

func (u *upload) putPart(ctx context.Context, content []byte) (err error) {
	b := u.store
	if len(u.parts) == partsMax {
		return b.failed(ctx, "write", u.name, fmt.Errorf("the object needs more than %d parts", partsMax))
	}
	if u.id == "" {
		u.id, err = b.client.NewMultipartUpload(ctx, b.name, u.key, u.options())
		if err == nil && u.id == "" {
			err = errors.New("the service returned no upload ID")
		}
		if err != nil {
			return b.failed(ctx, "write", u.name, err)
		}
	}
	part, err := b.client.PutObjectPart(withContent(ctx, content), b.name, u.key, u.id, len(u.parts)+1,
		bytes.NewReader(content), int64(len(content)),
		minio.PutObjectPartOptions{Md5Base64: contentMD5(content), DisableContentSha256: true})
	if err != nil {
		return b.failed(ctx, "write", u.name, err)
	}
	u.parts = append(u.parts, minio.CompletePart{PartNumber: part.PartNumber, ETag: part.ETag})
	u.bytes += int64(len(content))
	return nil
}

// settle returns the outcome of the request that creates the object. If the response to its first attempt was lost, the
// second one fails although the object is this upload's.
func (u *upload) settle(ctx context.Context, err error) error {
	if err == nil {
		return nil
	}
	token, statErr := u.storedToken(ctx)
	switch {
	case isRejection(statErr) && isNotImplemented(err) && !u.store.conditionsOptional:
		return u.refused(ctx, err)
	case statErr != nil:
		return u.store.failed(ctx, "write", u.name, err)
	case token != u.token:
		return u.store.exists(u.name)
	}
	return nil
}

// abort removes the parts of an upload that was not completed, even if ctx has ended. If that fails too, they are left
// to the bucket's lifecycle rule, like those of a killed process.
func (u *upload) abort(ctx context.Context) {
	if u.id == "" {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), abortTimeout)
	defer cancel()
	_ = u.store.client.AbortMultipartUpload(ctx, u.store.name, u.key, u.id)
}
