package parquet

import (
	"context"
	"slices"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/engine"
	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// month is some days of one calendar month, ascending.
type month []archive.Version

// first returns the first day of the calendar month.
func (m month) first() archive.Day {
	if len(m) == 0 {
		return 0
	}
	return m[0].Day.Month().First
}

// where returns the days that pass a test.
func (m month) where(test func(archive.Day) bool) (set daySet) {
	first := m.first()
	for _, v := range m {
		if test(v.Day) {
			set |= 1 << (v.Day - first)
		}
	}
	return set
}

func (m month) only(set daySet) (some month) {
	first := m.first()
	for _, v := range m {
		if set&(1<<(v.Day-first)) != 0 {
			some = append(some, v)
		}
	}
	return some
}

// withDays returns a reader of other days.
func (r *reader) withDays(days []archive.Version) *reader {
	other := &reader{Archive: r.Archive, view: r.view, fetch: r.fetch}
	other.view.Versions = days
	return other
}

// eachMonth calls settle with the days of each month that within reaches, the latest month first. It returns the days
// that were not settled.
func (r *reader) eachMonth(within *metric.Interval, settle func(month) (daySet, error)) ([]archive.Version, error) {
	months := archive.ByMonth(r.view.Versions)
	reached := func(day archive.Day) bool { return within.Overlaps(spanOf(day)) }
	for i := range slices.Backward(months) {
		days := month(months[i])
		if !within.Covers(spanOf(days[0].Day).Hull(spanOf(days[len(days)-1].Day))) {
			days = days.only(days.where(reached))
		}
		if len(days) > 0 {
			settled, err := settle(days)
			if err != nil {
				return nil, err
			}
			days = days.only(^settled)
		}
		months[i] = days
	}
	return slices.Concat(months...), nil
}

// monthly is monthly files, with the days that a query reads of their month.
type monthly struct {
	*monthManifest
	version archive.Version
	days    month
	covered daySet // those of which the files have the query's version
}

// eachMonthly is eachMonth for the months that have monthly files. Unreadable ones settle nothing, so settle
// must have no effect if it fails.
func (r *reader) eachMonthly(
	ctx context.Context, within *metric.Interval, settle func(monthly) (daySet, error),
) ([]archive.Version, error) {
	return r.eachMonth(within, func(days month) (settled daySet, _ error) {
		m, err := r.monthly(ctx, days)
		if m.covered != 0 {
			settled, err = settle(m)
		}
		switch {
		case err == nil:
			return settled & m.covered, nil
		case fault.From(err).Code() == outbound.CodeObjectDamaged:
			r.damagedMonths.Store(m.version, nil)
		case fault.From(err).Code() == outbound.CodeObjectStore:
			r.view.Months = nil // A store that is down would take its time for each of them.
		case !outbound.IsArchiveDamage(err) && !isOutOfMemory(err):
			return 0, err
		}
		return 0, nil
	})
}

// TakeMonthDamage implements outbound.ArchiveFiles.
func (a *Archive) TakeMonthDamage(v archive.Version) bool {
	_, found := a.damagedMonths.LoadAndDelete(v)
	return found
}

func (r *reader) monthly(ctx context.Context, days month) (m monthly, err error) {
	first := days.first()
	i := slices.IndexFunc(r.view.Months, func(v archive.Version) bool { return v.Day == first })
	if i < 0 || (len(days) < archive.MonthDaysMin && !r.sharesMonths) {
		return m, nil
	}
	m.version = r.view.Months[i]
	o := monthObject(m.version)
	m.monthManifest, err = parsed(
		ctx,
		r,
		o,
		func(content []byte) (*monthManifest, error) { return parseMonth(o, content) },
	)
	if err != nil {
		return m, err
	}
	m.days = days
	for _, v := range days {
		if slices.Contains(m.Days, v) {
			m.covered |= 1 << (v.Day - first)
		}
	}
	return m, nil
}

// selectDaysOfSeries returns the days of the selected series. Of the days $6 it takes for each series only the last
// one with a finite sample.
var selectDaysOfSeries = "SELECT coalesce(bit_or((days & ~$6::BIGINT) | CASE WHEN finite_days & $6 = 0 THEN 0 " +
	"ELSE 1::BIGINT << floor(log2(finite_days & $6))::BIGINT END), 0)" + fromSelected("true")

// selectDays returns the days of the view, without those in which monthly files show that a selection needs nothing.
func (r *reader) selectDays(ctx context.Context, s *selection) ([]archive.Version, error) {
	if s.only() == "" || (s.matchers.IsZero() && !s.newestOnly) {
		return r.view.Versions, nil
	}
	return r.eachMonthly(ctx, &s.within, func(m monthly) (daySet, error) {
		if m.metric(s.only()).Days&m.covered == 0 {
			return m.covered, nil
		}
		var lastOf daySet
		if s.newestOnly {
			lastOf = m.covered & m.days.where(s.takesWhole)
		}
		st := statement{
			text: selectDaysOfSeries, files: m.files(s.metrics, func(p monthPart) object { return p.Series }),
			args: selecting(s.metrics, &grouper{matchers: s.matchers}, int64(lastOf)),
		}
		return remember(r.memo, st.key(), func() (daySet, int, error) {
			needed, err := reduce(ctx, r, st, 0, func(set daySet, c engine.DataChunk) daySet {
				return set | daySet(c.Int64s(0)[0])
			})
			return ^needed, 0, err
		})
	})
}
