package rule

import (
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// resolvedRetention is how long a resolved alert is kept. Until then it is resent to all receivers, in case they missed
// it.
const resolvedRetention = 15 * time.Minute

// Alerts are the alerts of a rule, indexed by LabelsKey. They change only through Advance, so any node that has the
// alerts of one evaluation can continue.
type Alerts map[string]Alert

// LabelsKey returns a string that is equal only for equal label sets.
func LabelsKey(labels map[string]string) string {
	var b strings.Builder
	for _, name := range slices.Sorted(maps.Keys(labels)) {
		b.WriteString(name)
		b.WriteByte('\xff') // never occurs in UTF-8
		b.WriteString(labels[name])
		b.WriteByte('\xff')
	}
	return b.String()
}

// Advance returns the alerts of r after an evaluation whose result is found, with labels, annotations and values. It
// does not modify before, the alerts of the previous evaluation. With more than limit active alerts it returns an error
// and before, since it is unknown whether those have resolved.
func (r *Rule) Advance(before, found Alerts, at time.Time, limit int) (Alerts, error) {
	after := make(Alerts, len(found))
	active := 0
	for key, a := range found {
		if known, ok := before[key]; ok && known.State != Inactive {
			known.Value, known.Annotations, known.KeepFiringSince = a.Value, a.Annotations, time.Time{}
			a = known
		} else {
			a.State, a.ActiveAt, a.FiredAt, a.ResolvedAt, a.KeepFiringSince = Pending, at, time.Time{},
				time.Time{}, time.Time{}
		}
		after[key] = r.applyFor(a, at)
		active++
	}
	for key, a := range before {
		if _, again := found[key]; again {
			continue
		}
		if a.State == Firing && r.KeepFiringFor > 0 {
			if a.KeepFiringSince.IsZero() {
				a.KeepFiringSince = at
			}
			if at.Sub(a.KeepFiringSince) < r.KeepFiringFor {
				after[key] = r.applyFor(a, at)
				active++
				continue
			}
		}
		switch {
		case a.State == Firing:
			a.State, a.ResolvedAt = Inactive, at
			after[key] = a
		case a.State == Inactive && at.Sub(a.ResolvedAt) < resolvedRetention:
			after[key] = a
		}
	}
	if limit > 0 && active > limit {
		return before, fault.Newf(fault.Unprocessable, "rule_results", "exceeded limit of %d with %d alerts",
			limit, active)
	}
	return after, nil
}

// Unsettled returns the alerts that an evaluation with the result found would start, advance or resolve.
func Unsettled(before, found Alerts) Alerts {
	unsettled := Alerts{}
	for key, a := range found {
		if before[key].State != Firing {
			unsettled[key] = a
		}
	}
	for key, a := range before {
		if _, again := found[key]; !again && a.State != Inactive {
			unsettled[key] = a
		}
	}
	return unsettled
}

// Hold names alerts about which an evaluation knows nothing.
type Hold struct {
	Alerts  Alerts
	Elapsed time.Duration // since the previous evaluation
	// Deferred are pending alerts that are held as well, but for which the elapsed time counts.
	Deferred Alerts
}

// AdvanceExcept is Advance for all alerts but the held ones. Those neither start nor resolve, and the elapsed time does
// not count towards For and KeepFiringFor.
func (r *Rule) AdvanceExcept(hold Hold, before, found Alerts, at time.Time, limit int) (Alerts, error) {
	if len(hold.Alerts) == 0 && len(hold.Deferred) == 0 {
		return r.Advance(before, found, at, limit)
	}
	others := func(a Alerts) Alerts { return a.Without(hold.Alerts).Without(hold.Deferred) }
	after, err := r.Advance(others(before), others(found), at, limit)
	if err != nil {
		return before, err
	}
	for key := range hold.Deferred {
		after[key] = before[key]
	}
	for key := range hold.Alerts {
		a, known := before[key]
		switch {
		case !known:
			continue
		case a.State == Pending:
			a.ActiveAt = a.ActiveAt.Add(hold.Elapsed)
		case a.State == Firing && !a.KeepFiringSince.IsZero():
			a.KeepFiringSince = a.KeepFiringSince.Add(hold.Elapsed)
		}
		after[key] = a
	}
	return after, nil
}

// Without returns a copy of the alerts without the keys of others.
func (a Alerts) Without(others Alerts) Alerts {
	rest := maps.Clone(a)
	for key := range others {
		delete(rest, key)
	}
	return rest
}

// applyFor makes an active alert pending or firing, depending on how long it has been active.
func (r *Rule) applyFor(a Alert, at time.Time) Alert {
	long := at.Sub(a.ActiveAt) >= r.For
	if long && a.State == Pending {
		a.State, a.FiredAt = Firing, at
	} else if !long && a.State == Firing { // the rule's For was increased
		a.State, a.FiredAt, a.KeepFiringSince = Pending, time.Time{}, time.Time{}
	}
	return a
}

// State returns the most severe state of the alerts.
func (a Alerts) State() State {
	worst := Inactive
	for _, one := range a {
		if one.State == Firing || one.State == Pending && worst == Inactive {
			worst = one.State
		}
	}
	return worst
}

// Sorted returns the alerts in the order of their labels.
func (a Alerts) Sorted() []Alert {
	list := make([]Alert, 0, len(a))
	for _, key := range slices.Sorted(maps.Keys(a)) {
		list = append(list, a[key])
	}
	return list
}
