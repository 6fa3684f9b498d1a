// Package decoders checks that the decoders of requests and files allocate little for damaged and oversized input.
package decoders

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"io"
	"log/slog"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/format/appender"
	"github.com/raftmetrics/raftmetrics/adapters/format/lineprotocol"
	"github.com/raftmetrics/raftmetrics/adapters/format/native"
	"github.com/raftmetrics/raftmetrics/adapters/format/otlp"
	"github.com/raftmetrics/raftmetrics/adapters/format/remotewrite"
	"github.com/raftmetrics/raftmetrics/adapters/format/samplefile"
	"github.com/raftmetrics/raftmetrics/adapters/format/samplejson"
	"github.com/raftmetrics/raftmetrics/adapters/format/seriescache"
	"github.com/raftmetrics/raftmetrics/adapters/promconfig"
	"github.com/raftmetrics/raftmetrics/adapters/promconfig/rulefile"
	"github.com/raftmetrics/raftmetrics/domain/merge"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// decoder returns an error unless it accepts all of its input.
type decoder func([]byte) error

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func errorOf[T any](decode func([]byte) (T, error)) decoder {
	return func(input []byte) error {
		_, err := decode(input)
		return err
	}
}

func lines() decoder {
	d := lineprotocol.NewDecoder(must(lineprotocol.NewCache(seriescache.Config{})), nil)
	return func(text []byte) error {
		d.Reset()
		_, _, err := d.Decode(bytes.NewReader(text), lineprotocol.Options{})
		return err
	}
}

func objects() decoder {
	d := samplejson.NewDecoder(must(seriescache.New(seriescache.Config{})), nil)
	return func(text []byte) error {
		d.Reset()
		_, _, err := d.Decode(text)
		return err
	}
}

func objectLines() decoder {
	d := samplejson.NewDecoder(must(seriescache.New(seriescache.Config{})), nil)
	return func(text []byte) error {
		d.Reset()
		_, err := d.DecodeLines(bytes.NewReader(text))
		return err
	}
}

func nativeImport() decoder {
	return func(body []byte) error {
		return native.EachInRequest(bytes.NewReader(body), 0, func(metric.Series, []merge.Row) error { return nil })
	}
}

func files() decoder {
	options := samplefile.Options{Metric: "m", Zone: time.UTC, Decoders: must(samplefile.NewDecoders("ns"))}
	return func(text []byte) error {
		open := func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(text)), nil }
		f, err := samplefile.Open(open, options)
		if err != nil {
			return err
		}
		defer func() { _ = f.Close() }()
		err = f.Restart()
		for err == nil {
			_, err = f.Next()
		}
		if errors.Is(err, io.EOF) {
			return nil
		}
		return err
	}
}

func remoteWrite(version remotewrite.Version) decoder {
	batch := newBatch()
	d := remotewrite.NewDecoder(batch)
	return intoBatch(batch, func(body []byte) error {
		d.Reset()
		return d.Decode(version, body)
	})
}

func openTelemetry() decoder {
	batch := newBatch()
	d := otlp.NewDecoder(batch)
	return intoBatch(batch, func(body []byte) error {
		asJSON := bytes.HasPrefix(body, []byte("{"))
		return d.Decode(context.Background(), bytes.Clone(body), asJSON, time.Unix(7200, 0))
	})
}

func newBatch() *appender.Batch {
	return appender.NewBatch(must(appender.NewCache(seriescache.NewIndex(1 << 20))))
}

// intoBatch completes a decoder that adds to batch.
func intoBatch(batch *appender.Batch, decode decoder) decoder {
	return func(body []byte) error {
		batch.Reset()
		batch.Begin(time.Unix(7200, 0), metric.Part{}, func(r inbound.RecordRequest) (inbound.RecordReply, error) {
			return inbound.RecordReply{Stored: len(r.Observations)}, nil
		})
		err := decode(body)
		_, rejection := batch.Rejected()
		return cmp.Or(err, rejection)
	}
}

func ruleFile(text []byte) error {
	text, err := rulefile.Parser{}.Unwrap("file", text)
	if err != nil {
		return err
	}
	return rulefile.Parser{}.Check("file", text)
}

func rulerGroup(text []byte) error {
	_, _, err := rulefile.Parser{}.WithGroup("file", nil, text)
	return err
}

func prometheusFile(text []byte) error {
	source := promconfig.NewSource("prometheus.yml", slog.New(slog.DiscardHandler))
	source.Named(text)
	return source.Use(text, nil, nil)
}
