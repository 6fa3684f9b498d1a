package archive

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

const (
	// grace is how long objects stay after they have ceased to count.
	grace = metric.Timestamp(14 * 24 * time.Hour / time.Microsecond)
	// collectEvery is the time between two collections; each lists the whole store.
	collectEvery = metric.Timestamp(6 * time.Hour / time.Microsecond)
)

// collect deletes the objects that nothing has needed for the time of grace.
//
// The horizon is this generation's index that was current that long ago. A version that has counted since is either in
// the horizon, or its attempt began later; an earlier attempt cannot be committed any more.
func (a *Archiver) collect(ctx context.Context, s archive.State, now metric.Timestamp) (bool, error) {
	if len(s.Owed) > 0 || (a.collected != 0 && max(now-a.collected, a.collected-now) < collectEvery) {
		return false, nil
	}
	o, err := a.open(s.URL)
	if err != nil {
		return false, err
	}
	horizon, older, err := o.horizon(ctx, s.Generation, now-grace)
	if err == nil && horizon.Generation != 0 {
		err = a.collectBefore(ctx, o, s, horizon.State, older)
	}
	if err == nil {
		a.collected = now
	}
	return false, err
}

// horizon returns the generation's index that was current at a time, or the zero Index, and the names of all before it.
func (o objects) horizon(
	ctx context.Context, generation uint64, at metric.Timestamp,
) (horizon archive.Index, older []string, err error) {
	names, err := o.indexes(ctx)
	if err != nil {
		return horizon, nil, err
	}
	for i, name := range names {
		if name < fmt.Sprintf(indexName, generation, 0) {
			continue
		}
		x, err := o.index(ctx, name)
		if err != nil || x.Generation != generation || x.At > at {
			return horizon, older, err
		}
		horizon, older = x, names[:i]
	}
	return horizon, older, nil
}

func (a *Archiver) collectBefore(ctx context.Context, o objects, s, horizon archive.State, indexes []string) error {
	kept, err := o.kept(ctx, s, horizon)
	if err != nil {
		return err
	}
	candidates := map[archive.Day][]string{}
	err = o.List(ctx, daysPrefix, func(info outbound.ObjectInfo) error {
		day, attempt, old := began(info.Name, horizon)
		if _, named := kept[day][attempt]; old && !named {
			candidates[day] = append(candidates[day], info.Name)
		}
		return nil
	})
	if err != nil {
		return err
	}
	var errs []error
	for day, names := range candidates {
		errs = append(errs, a.collectDay(ctx, o, s, names, kept[day]))
	}
	return errors.Join(append(errs, a.remove(ctx, o, s, indexes))...)
}

// kept returns the versions of some states and of all pins, by day and attempt.
func (o objects) kept(
	ctx context.Context, states ...archive.State,
) (map[archive.Day]map[string]archive.Version, error) {
	kept := map[archive.Day]map[string]archive.Version{}
	add := func(s archive.State) {
		for _, v := range s.Needed() {
			if kept[v.Day] == nil {
				kept[v.Day] = map[string]archive.Version{}
			}
			kept[v.Day][v.Attempt] = v
		}
	}
	for _, s := range states {
		add(s)
	}
	pins, err := o.names(ctx, pinsPrefix)
	if err != nil {
		return nil, err
	}
	for _, name := range pins {
		pin, err := o.index(ctx, name)
		if err != nil {
			return nil, err
		}
		add(pin.State)
	}
	return kept, nil
}

// began returns the day and attempt of an object, and whether the attempt began before the horizon. That is false for
// a name that no archiver has made.
func began(name string, horizon archive.State) (day archive.Day, attempt string, before bool) {
	date, rest, _ := strings.Cut(strings.TrimPrefix(name, daysPrefix), "/")
	attempt, _, _ = strings.Cut(rest, "/")
	var generation, step uint64
	_, err := fmt.Sscanf(attempt, attemptName, &generation, &step, new(uint64))
	if err != nil || day.UnmarshalText([]byte(date)) != nil {
		return 0, "", false
	}
	return day, attempt, generation < horizon.Generation || generation == horizon.Generation && step < horizon.Step
}

// collectDay deletes those of a day's candidates that no kept version has inherited.
func (a *Archiver) collectDay(
	ctx context.Context, o objects, s archive.State, candidates []string, kept map[string]archive.Version,
) error {
	inherited := map[string]bool{}
	for _, v := range kept {
		manifest, err := a.Files.Manifest(ctx, s.URL, v)
		if current, _ := s.Version(v.Day); isDamage(err) && v != current {
			return nil // A pin outlives its lost version, of which the candidates may be all that is left.
		}
		if err != nil {
			return err
		}
		for _, object := range manifest.Objects {
			inherited[object.Name] = true
		}
	}
	var garbage []string
	for _, name := range candidates {
		if !inherited[name] {
			garbage = append(garbage, name)
		}
	}
	return a.remove(ctx, o, s, garbage)
}

// remove deletes objects if the cluster is still the writer, and owes no pin.
func (a *Archiver) remove(ctx context.Context, o objects, s archive.State, names []string) error {
	if len(names) == 0 {
		return nil
	}
	if err := a.checkWriter(ctx, s); err != nil || a.state().Role != archive.Writer || len(a.state().Owed) > 0 {
		return err
	}
	for _, name := range names {
		if err := o.Delete(ctx, name); err != nil {
			return err
		}
	}
	return nil
}
