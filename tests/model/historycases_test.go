package model

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

func TestHistoryAcceptsOnlyWhatAnOrderExplains(t *testing.T) {
	c := cell{host: "a"}
	during := func(began, ended int64, m mode, rows ...entry) *edit {
		return &edit{
			mode:  m,
			rows:  cells{c: append(content{}, rows...)},
			began: time.Unix(began, 0),
			ended: time.Unix(ended, 0),
		}
	}
	adding := func(n int, e *edit) *edit {
		e.figures = map[figure]int{added: n, removed: 0}
		return e
	}
	retried := func(e *edit) *edit {
		e.failures = 1
		return e
	}
	f := func(want string, after content, edits ...*edit) {
		t.Helper()
		got := fmt.Sprint(history{before: cells{}, after: cells{c: after}, edits: edits}.check())
		if !strings.HasPrefix(got, want) {
			t.Errorf("got %s, want %s", got, want)
		}
	}
	const right, wrongSamples, wrongCount = "<nil>", "wrong samples", "wrong count"
	one, two := entry{value: 1}, entry{value: 2}
	event, corrected := entry{"x", 1}, entry{"x", 2}

	f(right, content{one}, adding(1, during(1, 3, uniting, one)), adding(0, during(2, 4, uniting, one)))
	f(wrongSamples, content{one, one}, during(1, 3, uniting, one), during(2, 4, uniting, one))
	f(wrongCount, content{one}, adding(1, during(1, 3, uniting, one)), adding(1, during(2, 4, uniting, one)))
	f(wrongCount, content{one}, adding(0, during(1, 2, uniting, one)), adding(1, during(3, 4, uniting, one)))
	f(right, content{one}, retried(adding(0, during(1, 2, uniting, one))))

	f(right, content{two}, during(1, 4, restoring, one), during(2, 3, appending, two))
	f(right, content{one, two}, during(1, 4, restoring, one), during(2, 3, appending, two))
	f(wrongSamples, content{one}, during(1, 4, restoring, one), during(2, 3, appending, two))

	f(right, nil, during(1, 3, clearing), during(2, 4, uniting, one))
	f(wrongSamples, nil, during(1, 2, clearing), during(3, 4, uniting, one))
	f(wrongSamples, content{one}, during(1, 6, appending, one), during(2, 3, reading, one), during(4, 5, reading))

	f(right, content{corrected}, during(1, 3, appending, event), during(2, 4, replacing, corrected))
	f(wrongSamples, content{event}, during(1, 3, appending, event), during(2, 4, replacing, corrected))
	f(wrongSamples, content{two}, during(1, 3, appending, event), during(2, 4, replacing, two))
}
