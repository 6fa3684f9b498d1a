package rpc

import (
	"fmt"

	"github.com/raftmetrics/raftmetrics/adapters/rpc/workerpb"
	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// Reads of the archive use the calls for shards, with a view in place of the shards.

func encodeView(view archive.View) *workerpb.Read {
	m := &workerpb.ArchiveView{
		Url: view.URL, Optional: view.Optional,
		Versions: encodeVersions(view.Versions), Months: encodeVersions(view.Months),
	}
	for _, t := range view.Hidden.Tombstones {
		m.Tombstones = append(m.Tombstones, &workerpb.Selector{
			Metric: t.Metric.String(), Matchers: encodeMatchers(t.Matchers),
			From: int64(t.Range.From()), To: int64(t.Range.To()), WholeRecords: t.WholeRecords,
			EventId: t.Event.String(),
		})
	}
	for _, c := range view.Hidden.Cutoffs {
		cutoffs := &workerpb.ViewCutoffs{Default: int64(c.Default), Since: (*int32)(c.Since)}
		for _, rule := range c.Rules {
			cutoffs.Patterns = append(cutoffs.Patterns, rule.Pattern)
			cutoffs.Times = append(cutoffs.Times, int64(rule.Before))
		}
		m.Cutoffs = append(m.Cutoffs, cutoffs)
	}
	return &workerpb.Read{Archive: m}
}

func encodeVersions(versions []archive.Version) (list []*workerpb.ViewVersion) {
	for _, v := range versions {
		list = append(list, &workerpb.ViewVersion{Day: int32(v.Day), Attempt: v.Attempt, Checksum: v.Checksum})
	}
	return list
}

func decodeVersions(list []*workerpb.ViewVersion) (versions []archive.Version) {
	for _, v := range list {
		versions = append(versions,
			archive.Version{Day: archive.Day(v.GetDay()), Attempt: v.GetAttempt(), Checksum: v.GetChecksum()})
	}
	return versions
}

func decodeView(m *workerpb.ArchiveView) (archive.View, error) {
	view := archive.View{
		URL: m.GetUrl(), Optional: m.GetOptional(),
		Versions: decodeVersions(m.GetVersions()), Months: decodeVersions(m.GetMonths()),
	}
	for _, t := range m.GetTombstones() {
		q, err := decodeSelectors([]*workerpb.Selector{t})
		var event metric.EventID
		if err == nil && t.GetEventId() != "" {
			event, err = metric.NewEventID([]byte(t.GetEventId()))
		}
		if err != nil {
			return archive.View{}, err
		}
		s := q.Selectors()[0]
		view.Hidden.Tombstones = append(view.Hidden.Tombstones, archive.Tombstone{
			Metric: s.Metric, Matchers: s.Matchers, Range: s.Range, WholeRecords: t.GetWholeRecords(), Event: event,
		})
	}
	for _, c := range m.GetCutoffs() {
		if len(c.GetPatterns()) != len(c.GetTimes()) {
			return archive.View{}, fmt.Errorf("decode cut-offs: %w", errMessage)
		}
		cutoffs := archive.Cutoffs{Cutoffs: metric.Cutoffs{Default: metric.Timestamp(c.GetDefault())}}
		if c.Since != nil {
			cutoffs.Since = new(archive.Day(c.GetSince()))
		}
		for i, pattern := range c.GetPatterns() {
			cutoffs.Rules = append(cutoffs.Rules,
				metric.CutoffRule{Pattern: pattern, Before: metric.Timestamp(c.GetTimes()[i])})
		}
		view.Hidden.Cutoffs = append(view.Hidden.Cutoffs, cutoffs)
	}
	return view, nil
}

func encodeEdges(edges []aggregate.Edge) (list []*workerpb.Edge) {
	for _, e := range edges {
		list = append(list, &workerpb.Edge{
			SeriesKey: e.Series.Key(), FirstTime: int64(e.First.At), FirstValue: e.First.Value,
			LastTime: int64(e.Last.At), LastValue: e.Last.Value,
			Increase: e.Increase.High, Compensation: e.Increase.Low,
			FirstStepMicros: e.Steps.First.Micros, FirstStepGrowth: e.Steps.First.Growth,
			LastStepMicros: e.Steps.Last.Micros, LastStepGrowth: e.Steps.Last.Growth,
			ThirdLastStepMicros: e.Steps.Before[0], SecondLastStepMicros: e.Steps.Before[1],
			Holding: encodeHolding(e.Holding), IsEmpty: e.IsEmpty,
			Continues: e.Continues, NextTime: int64(e.Next.At), NextValue: e.Next.Value,
			IsStale: e.IsStale, StaleTime: int64(e.Stale),
		})
	}
	return list
}

func decodeEdges(list []*workerpb.Edge, q aggregate.Query) (edges []aggregate.Edge, err error) {
	if len(list) == 0 {
		return nil, nil
	}
	edges = make([]aggregate.Edge, len(list))
	for i, m := range list {
		series, err := metric.ParseSeriesKey(m.GetSeriesKey())
		if err != nil || m.GetFirstTime() > m.GetLastTime() || (m.GetHolding() != nil) != q.HasHolds() {
			return nil, fmt.Errorf("decode table: edge %d: %w", i, errMessage)
		}
		edges[i] = aggregate.Edge{
			Series:   series,
			First:    aggregate.Point{At: metric.Timestamp(m.GetFirstTime()), Value: m.GetFirstValue()},
			Last:     aggregate.Point{At: metric.Timestamp(m.GetLastTime()), Value: m.GetLastValue()},
			Increase: aggregate.Compensated{High: m.GetIncrease(), Low: m.GetCompensation()},
			Steps: aggregate.OuterSteps{
				First:  aggregate.Step{Micros: m.GetFirstStepMicros(), Growth: m.GetFirstStepGrowth()},
				Last:   aggregate.Step{Micros: m.GetLastStepMicros(), Growth: m.GetLastStepGrowth()},
				Before: [2]int64{m.GetThirdLastStepMicros(), m.GetSecondLastStepMicros()},
			},
			Holding: decodeHolding(m.GetHolding()), IsEmpty: m.GetIsEmpty(),
			Sequel: aggregate.Sequel{
				Next:  aggregate.Point{At: metric.Timestamp(m.GetNextTime()), Value: m.GetNextValue()},
				Stale: metric.Timestamp(m.GetStaleTime()), Continues: m.GetContinues(), IsStale: m.GetIsStale(),
			},
		}
	}
	return edges, q.ReserveEdges(edges)
}
