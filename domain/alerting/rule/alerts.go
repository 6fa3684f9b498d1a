package rule

import (
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// resolvedKept is how long an alert is known after its end. Until then its end is repeated to all receivers, in case that they have missed it.
const resolvedKept = 15 * time.Minute

// Alerts are the alerts of a rule by LabelsKey. They change only as Follow says, so a node that knows those of one evaluation can go on.
type Alerts map[string]Alert

// LabelsKey returns a text that is equal for equal labels only.
func LabelsKey(labels map[string]string) string {
	var b strings.Builder
	for _, name := range slices.Sorted(maps.Keys(labels)) {
		b.WriteString(name)
		b.WriteByte('\xff') // is in no UTF-8
		b.WriteString(labels[name])
		b.WriteByte('\xff')
	}
	return b.String()
}

// Follow returns the alerts of r after an evaluation that has found those in found, which have labels, annotations and a value. It does not
// change before, the alerts of the last evaluation. With more than limit alerts there is an error, and it
// returns before: nobody knows that those have ended.
func (r *Rule) Follow(before, found Alerts, at time.Time, limit int) (Alerts, error) {
	after := make(Alerts, len(found))
	active := 0
	for key, a := range found {
		if known, ok := before[key]; ok && known.State != Inactive {
			known.Value, known.Annotations, known.KeepFiringSince = a.Value, a.Annotations, time.Time{}
			a = known
		} else {
			a.State, a.ActiveAt, a.FiredAt, a.ResolvedAt, a.KeepFiringSince = Pending, at, time.Time{}, time.Time{}, time.Time{}
		}
		after[key] = r.settle(a, at)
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
				after[key] = r.settle(a, at)
				active++
				continue
			}
		}
		switch {
		case a.State == Firing:
			a.State, a.ResolvedAt = Inactive, at
			after[key] = a
		case a.State == Inactive && at.Sub(a.ResolvedAt) <= resolvedKept:
			after[key] = a
		}
	}
	if limit > 0 && active > limit {
		return before, fault.Newf(fault.Unprocessable, "rule_results", "exceeded limit of %d with %d alerts", limit, active)
	}
	return after, nil
}

// Unsettled returns the alerts that an evaluation which has found those in found would start, advance or resolve.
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
	Elapsed time.Duration // since the evaluation before
}

// FollowExcept is Follow for all alerts but the held ones. Those neither start nor resolve, and the elapsed time does
// not count towards For and KeepFiringFor.
func (r *Rule) FollowExcept(hold Hold, before, found Alerts, at time.Time, limit int) (Alerts, error) {
	if len(hold.Alerts) == 0 {
		return r.Follow(before, found, at, limit)
	}
	after, err := r.Follow(before.Without(hold.Alerts), found.Without(hold.Alerts), at, limit)
	if err != nil {
		return before, err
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

// settle makes an active alert pending or firing, by how long it is active.
func (r *Rule) settle(a Alert, at time.Time) Alert {
	long := at.Sub(a.ActiveAt) >= r.For
	if long && a.State == Pending {
		a.State, a.FiredAt = Firing, at
	} else if !long && a.State == Firing { // the rule waits longer since it was changed
		a.State, a.FiredAt, a.KeepFiringSince = Pending, time.Time{}, time.Time{}
	}
	return a
}

// State returns the worst state of the alerts.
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
