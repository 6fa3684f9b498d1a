package command

import (
	"bytes"
	"encoding/binary"

	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// EncodeDelete sets the frame's body to a Delete of the samples that d selects. d must have neither Others nor
// Matchers.
//
//	length of the name              uvarint
//	name
//	from, to                        varint each: microseconds, both inclusive
func (f *Frame) EncodeDelete(d outbound.Deletion) {
	f.begin(Delete)
	f.data = appendDeletion(f.data, d)
}

// EncodeDeleteSeries sets the frame's body to a DeleteSeries of the samples that d selects.
//
//	0, only for WholeRecords        byte, which is the length of no name; since format level 6
//	the body of a Delete
//	other metrics                   uvarint
//	each: name                      string: its length as uvarint, and its bytes
//	matchers                        uvarint
//	each: key                       string
//	      operator                  byte
//	      values                    uvarint
//	      each: value               string
func (f *Frame) EncodeDeleteSeries(d outbound.Deletion) {
	f.begin(DeleteSeries)
	if d.WholeRecords {
		f.data = append(f.data, 0)
	}
	f.data = binary.AppendUvarint(appendDeletion(f.data, d), uint64(len(d.Others)))
	for _, name := range d.Others {
		f.data = appendString(f.data, name.String())
	}
	matchers := d.Matchers.List()
	f.data = binary.AppendUvarint(f.data, uint64(len(matchers)))
	for _, m := range matchers {
		f.data = append(appendString(f.data, m.Key), byte(m.Op))
		f.data = binary.AppendUvarint(f.data, uint64(len(m.Values)))
		for _, value := range m.Values {
			f.data = appendString(f.data, value)
		}
	}
}

func appendDeletion(data []byte, d outbound.Deletion) []byte {
	data = appendString(data, d.Metric.String())
	return binary.AppendVarint(binary.AppendVarint(data, int64(d.Range.From())), int64(d.Range.To()))
}

// DecodeDelete reads the body of a Delete or DeleteSeries with header h. The result does not share its memory.
func DecodeDelete(h Header, body []byte) (outbound.Deletion, error) {
	var d outbound.Deletion
	if h.Kind == DeleteSeries {
		body, d.WholeRecords = bytes.CutPrefix(body, []byte{0})
	}
	r := newReader(body)
	d.Metric = r.metric()
	from, to := metric.Timestamp(r.Varint()), metric.Timestamp(r.Varint())
	if h.Kind == DeleteSeries {
		for range r.count(outbound.DeletionMetricsMax - 1) {
			d.Others = append(d.Others, r.metric())
		}
		d.Matchers = r.matchers()
	}
	var err error
	d.Range, err = calendar.NewTimeRange(&from, &to)
	if err != nil || r.failed() || len(r.Rest) != 0 || !validTimestamp(int64(from), 1) ||
		!validTimestamp(int64(to), 1) {
		return outbound.Deletion{}, ErrMalformed
	}
	return d, nil
}

func (r *reader) metric() metric.Metric {
	name, err := metric.New(r.string(metric.NameBytesMax))
	if err != nil {
		r.fail()
	}
	return name
}

func (r *reader) matchers() metric.Matchers {
	list := make([]metric.Matcher, r.count(metric.MatchersMax))
	for i := range list {
		list[i] = metric.Matcher{Key: r.string(metric.TagKeyBytesMax), Op: metric.MatcherOp(r.Byte())}
		for range r.count(metric.MatcherValuesMax) {
			list[i].Values = append(list[i].Values, string(r.Take(r.upTo(BytesMax)))) // A pattern may be empty.
		}
	}
	matchers, err := metric.NewSelection(list)
	if err != nil {
		r.fail()
	}
	return matchers
}

// count reads the number of the items that follow. Each takes at least one byte, which bounds the allocation.
func (r *reader) count(limit int) int { return r.upTo(uint64(min(limit, len(r.Rest)))) }

// upTo reads a number that must not exceed a limit.
func (r *reader) upTo(limit uint64) int {
	n := r.Uvarint()
	if n > limit {
		r.fail()
		return 0
	}
	return int(n)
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
