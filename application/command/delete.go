package command

import (
	"encoding/binary"

	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// EncodeDelete sets the frame's body to a Delete of the samples that d selects.
//
//	length of the name              uvarint
//	name
//	from, to                        varint each: microseconds, both inclusive
func (f *Frame) EncodeDelete(d outbound.Deletion) {
	f.begin(Delete)
	f.data = appendString(f.data, d.Metric.String())
	f.data = binary.AppendVarint(f.data, int64(d.Range.From()))
	f.data = binary.AppendVarint(f.data, int64(d.Range.To()))
}

// DecodeDelete reads a Delete's body. The result does not share its memory.
func DecodeDelete(body []byte) (outbound.Deletion, error) {
	r := newReader(body)
	text := r.string(metric.NameBytesMax)
	from, to := metric.Timestamp(r.Varint()), metric.Timestamp(r.Varint())
	if r.failed() || len(r.Rest) != 0 || !validTimestamp(int64(from), 1) || !validTimestamp(int64(to), 1) {
		return outbound.Deletion{}, ErrMalformed
	}
	name, err := metric.New(text)
	if err != nil {
		return outbound.Deletion{}, ErrMalformed
	}
	span, err := aggregate.NewTimeRange(&from, &to)
	if err != nil {
		return outbound.Deletion{}, ErrMalformed
	}
	return outbound.Deletion{Metric: name, Range: span}, nil
}

// EncodeRetain returns a Retain that sets c, which must be the cut-offs of a valid policy.
//
//	epoch                           uvarint; version 2 had none
//	default                         varint: microseconds
//	rules                           uvarint
//	each: length of the pattern     uvarint
//	      pattern
//	      before                    varint: microseconds
func EncodeRetain(c metric.Cutoffs) []byte {
	d := outside(Retain)
	d = binary.AppendUvarint(d, c.Epoch)
	d = binary.AppendVarint(d, int64(c.Default))
	d = binary.AppendUvarint(d, uint64(len(c.Rules)))
	for _, rule := range c.Rules {
		d = appendString(d, rule.Pattern)
		d = binary.AppendVarint(d, int64(rule.Before))
	}
	return d
}

// DecodeRetain reads the body of a Retain with header h; it keeps nothing of its memory.
func DecodeRetain(h Header, body []byte) (metric.Cutoffs, error) {
	r := newReader(body)
	var c metric.Cutoffs
	if h.Version > 2 {
		c.Epoch = r.Uvarint()
	}
	c.Default = metric.Timestamp(r.Varint())
	rules := r.Uvarint()
	if r.failed() || rules > metric.RetentionRulesMax || !validTimestamp(int64(c.Default), 1) {
		return metric.Cutoffs{}, ErrMalformed
	}
	for range rules {
		rule := metric.CutoffRule{
			Pattern: r.string(metric.RetentionPatternBytesMax), Before: metric.Timestamp(r.Varint()),
		}
		if !validTimestamp(int64(rule.Before), 1) {
			r.fail()
		}
		c.Rules = append(c.Rules, rule)
	}
	if r.failed() || len(r.Rest) != 0 {
		return metric.Cutoffs{}, ErrMalformed
	}
	return c, nil
}

func appendString(d []byte, text string) []byte {
	d = binary.AppendUvarint(d, uint64(len(text)))
	return append(d, text...)
}

// string reads and copies a string of 1 to bytesMax bytes.
func (r *reader) string(bytesMax uint64) string {
	n := r.Uvarint()
	if n == 0 || n > bytesMax {
		r.fail()
		return ""
	}
	return string(r.Take(int(n)))
}
