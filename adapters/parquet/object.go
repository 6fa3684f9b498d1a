package parquet

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// object identifies a file in the store.
type object struct {
	Name     string `json:"name"`  // relative to the archive's root
	Bytes    int64  `json:"bytes"` // 0 for a manifest, whose size is not known in advance
	Checksum string `json:"sha256"`
}

func objectOf(name string, content []byte) object {
	sum := sha256.Sum256(content)
	return object{Name: name, Bytes: int64(len(content)), Checksum: hex.EncodeToString(sum[:])}
}

// put stores content as the object.
func (o object) put(ctx context.Context, store outbound.ObjectStore, content []byte) error {
	return store.Create(ctx, o.Name, func(w io.Writer) error {
		_, err := w.Write(content)
		return err
	})
}

// matches copies from to w, and reports whether that was the object's content.
func (o object) matches(w io.Writer, from io.Reader) (bool, error) {
	limit := o.Bytes
	if limit == 0 {
		limit = manifestBytesMax
	}
	hash := sha256.New()
	_, err := io.Copy(io.MultiWriter(w, hash), io.LimitReader(from, limit+1))
	return hex.EncodeToString(hash.Sum(nil)) == o.Checksum, err
}

// download copies an object from the store to w, and verifies it. An error of w is returned as it is.
func (a *Archive) download(ctx context.Context, url string, o object, w io.Writer) error {
	store, err := a.stores.Open(url)
	if err != nil { // This node lacks a setting: the client is not at fault, and another node may have it.
		return o.failure(fault.Unavailable, "object_store", "cannot be read by a node: "+fault.From(err).Message(), nil)
	}
	content, err := store.Open(ctx, o.Name)
	if err != nil {
		return o.unreadable(ctx, err)
	}
	defer func() { _ = content.Close() }() // it was only read
	target := &failureRecorder{Writer: w}
	switch intact, err := o.matches(target, content); {
	case target.err != nil:
		return target.err
	case err != nil:
		return o.unreadable(ctx, err)
	case !intact:
		return o.damaged(errors.New("its checksum differs"))
	}
	return nil
}

// failureRecorder tells the errors of a copy's target from those of its source.
type failureRecorder struct {
	io.Writer
	err error
}

func (r *failureRecorder) Write(p []byte) (n int, _ error) {
	n, r.err = r.Writer.Write(p)
	return n, r.err
}

const damageAdvice = "; restore it in the store, or give up its day with raftmetrics archive forget DAY"

// The errors are Unavailable: NotFound would tell a client that there is no such metric, and Corrupt concerns replicas.

func (o object) unreadable(ctx context.Context, cause error) error {
	switch f := fault.From(cause); {
	case ctx.Err() != nil:
		return fmt.Errorf("read the archive's object %s: %w", o.Name, context.Cause(ctx))
	case f.Kind() == fault.NotFound:
		return o.failure(fault.Unavailable, "archive_object_missing", "is missing"+damageAdvice, cause)
	case f.Kind() == fault.Unavailable && strings.Contains(f.Message(), o.Name):
		return f.WithDetail("object", o.Name)
	}
	return o.failure(fault.Unavailable, "object_store", "cannot be read from the store", cause)
}

func (o object) damaged(cause error) error {
	return o.failure(fault.Unavailable, outbound.CodeObjectDamaged, "is damaged"+damageAdvice, cause)
}

func (o object) failure(kind fault.Kind, code, problem string, cause error) error {
	return fault.Wrap(cause, kind, code, "the archive's object "+o.Name+" "+problem).WithDetail("object", o.Name)
}
