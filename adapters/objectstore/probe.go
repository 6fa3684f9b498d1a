package objectstore

import (
	"context"
	"crypto/rand"
	"io"
	"net/http"

	"github.com/minio/minio-go/v7"

	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

var _ outbound.StoreProber = (*Stores)(nil)

// ProbeConditions implements outbound.StoreProber.
func (s *Stores) ProbeConditions(ctx context.Context, url string) (honoured bool, err error) {
	store, err := s.Open(url)
	if err != nil {
		return false, err
	}
	name := "probes/" + rand.Text()
	defer func() {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), abortTimeout)
		defer cancel()
		_ = store.Delete(ctx, name) // A store that forbids deletions keeps a few bytes.
	}()
	if b, is := store.(*bucket); is {
		return b.probeConditions(ctx, name)
	}
	// A directory creates objects by hard links, which never replace a file.
	return true, store.Create(ctx, name, func(io.Writer) error { return nil })
}

// probeConditions writes one object twice, without asking first as Create does.
func (b *bucket) probeConditions(ctx context.Context, name string) (honoured bool, err error) {
	u := &upload{store: b, name: name, key: b.prefix + name, token: rand.Text()}
	content := []byte(u.token)
	for range 2 {
		err := u.put(ctx, content, ifAbsent(u.options()))
		switch minio.ToErrorResponse(err).StatusCode {
		case http.StatusPreconditionFailed, http.StatusConflict:
			return true, nil
		case http.StatusBadRequest, http.StatusNotImplemented:
			if u.put(ctx, content, u.options()) == nil {
				return false, u.refused(ctx, err)
			}
		}
		if err != nil {
			return false, b.failed(ctx, "write", name, err)
		}
	}
	return false, nil
}

// refused returns the error for a service that has rejected the condition of a write.
func (u *upload) refused(ctx context.Context, response error) error {
	return fault.Newf(fault.Unprocessable, "conditional_writes_refused",
		"%s refuses conditional writes (If-None-Match), which keep two writers from replacing each other's objects; "+
			"use a service that has them, or a directory: %v",
		u.store.URL(), u.store.failed(ctx, "write", u.name, response))
}
