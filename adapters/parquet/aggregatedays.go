package parquet

import (
	"context"
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// addWholeDays has DuckDB aggregate the days whose rollups are enough, and removes them from the view.
func (f *folder) addWholeDays(ctx context.Context, s *selection) (err error) {
	if f.query.Detail() != 0 || !f.query.Where().IsZero() {
		return nil
	}
	if f.view.Versions, err = f.eachMonthly(ctx, &s.within, func(m monthly) (daySet, error) {
		present := m.metric(s.only()).Days
		files := m.files(s.metrics, func(p monthPart) object { return p.Days })
		added, err := f.addRollups(ctx, monthlyRollups, files, m.days.only(m.covered&present&f.undivided(s, m.days)))
		return added | ^present, err
	}); err != nil {
		return err
	}
	if f.view.Versions, err = f.selectDays(ctx, s); err != nil {
		return err
	}
	f.view.Versions, err = f.eachMonth(&s.within, func(days month) (daySet, error) {
		undivided := f.undivided(s, days)
		files, err := f.dayFiles(ctx, days.only(undivided), s, func(p *part) object { return p.Series })
		if err != nil {
			return 0, err
		}
		daily, err := f.addRollups(ctx, dailyRollups, slices.Concat(files...), days.only(undivided))
		if err != nil {
			return 0, err
		}
		hourly, err := f.addByHours(ctx, s, days.only(^undivided))
		return daily | hourly, err
	})
	return err
}

// undivided returns the days of which all samples count, and lie in one window.
func (f *folder) undivided(s *selection, days month) daySet {
	return days.where(func(day archive.Day) bool { return s.takesWhole(day) && f.inOneWindow(spanOf(day)) })
}

// addByHours adds the days that windows divide between hours, and returns them.
func (f *folder) addByHours(ctx context.Context, s *selection, days month) (daySet, error) {
	days = days.only(days.where(func(day archive.Day) bool {
		return s.takesWhole(day) && f.query.Window().IsAligned(hourMicros, day.Start(), (day+1).Start()-1)
	}))
	files, err := f.dayFiles(ctx, days, s, func(p *part) object { return p.Hours })
	all := slices.Concat(files...)
	// Among many parts, a walk fetches the hours of only those that have a match.
	if err != nil || (!s.matchers.IsZero() && len(all) > 2*len(days)) {
		return 0, err
	}
	return f.addRollups(ctx, hourlyRollups, all, days)
}

// addRollups adds what files have of some days. It returns these days, or none if they are left to a walk.
func (f *folder) addRollups(ctx context.Context, kind rollupKind, files []object, days month) (daySet, error) {
	if len(days) == 0 {
		return 0, nil
	}
	starts, slots := windowsOf(f.query.Window(), days, kind.width)
	g := &grouper{matchers: f.query.Matchers(), groupBy: f.query.GroupBy(), groupsMax: cellsMax / len(starts)}
	st := statement{text: kind.statement, files: files}
	st.args = selecting([]string{f.query.Metric().String()}, g, slots, int64(days.first().Start()), kind.width)
	result, err := remember(f.memo, st.key(), func() (cells, int, error) {
		all, err := reduce(ctx, f.reader, st, cells{}, cells.add)
		if all.declined || g.isFull() {
			return cells{declined: true}, 0, err
		}
		all.groups = g.groups
		return all, g.bytes + cap(all.list)*cellBytes, err
	})
	switch {
	case isOutOfMemory(err):
		return 0, nil
	case err != nil || result.declined:
		return 0, err
	}
	return days.where(func(archive.Day) bool { return true }), result.mergeInto(f.builder, starts)
}

// windowsOf returns the starts of the windows of some days. It also divides their month into slots of a width, and
// returns for each the index of its window, or rejected.
func windowsOf(w calendar.Window, days month, width int64) (starts []metric.Timestamp, slots []int64) {
	origin := int64(days.first().Start())
	slots = slices.Repeat([]int64{rejected}, int((spanOf(days[len(days)-1].Day).To+1-origin)/width))
	for _, v := range days {
		for at := spanOf(v.Day).From; at < spanOf(v.Day).To; at += width {
			if start := w.Start(metric.Timestamp(at)); len(starts) == 0 || starts[len(starts)-1] != start {
				starts = append(starts, start)
			}
			slots[(at-origin)/width] = int64(len(starts) - 1)
		}
	}
	return starts, slots
}
