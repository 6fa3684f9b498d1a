package apply_test

import (
	"fmt"
	"reflect"
	"testing"

	"github.com/raftmetrics/raftmetrics/application/apply"
	"github.com/raftmetrics/raftmetrics/application/command"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/outbox"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	rules "github.com/raftmetrics/raftmetrics/domain/write"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// queued is an outbox that describes the samples which it gets.
type queued struct {
	outbound.Outbox
	text    string
	rewound uint64
}

func (q *queued) Rewind(_ shard.ID, end uint64) { q.rewound = end }

func (q *queued) Append(_ shard.ID, r outbox.Record) {
	samples, _ := outbox.Samples([]outbox.Record{r})
	for _, s := range samples {
		q.text += fmt.Sprintf("%d: %s %v%s at %d after %d", r.From, s.Key, s.Value, s.Payload, s.At, max(s.Previous, 0))
	}
}

func TestOutboxGetsEachOutgoingSampleOnce(t *testing.T) {
	s := newScraped(t)
	var q queued
	restart := func() {
		state := s.state()
		options := optionsOver(s.store)
		options.Outbox = &q
		s.machine = apply.New(options)
		if err := s.machine.Restore(t.Context(), 0, state); err != nil {
			t.Fatal(err)
		}
	}
	f := func(rule rules.Rule, key string, millis int64, want string, values ...float64) {
		t.Helper()
		c := outbound.Columns{Rule: rule, Keys: []string{key}, Values: values, Series: make([]uint32, len(values))}
		for i := range values {
			c.Timestamps = append(c.Timestamps, millis*1000+int64(i))
		}
		if s.sequence%2 == 0 {
			c.Numbers = []uint32{0}
			s.store.NumberSeries(0, c.Keys, c.Numbers)
		}
		q.text = ""
		s.replace(c)
		if q.text != want {
			t.Fatalf("queued %q, want %q", q.text, want)
		}
	}
	restart()
	outgoing := rules.KeepValues.Outgoing()
	f(outgoing, `m{a="b"}`, 1, "", 1) // without a destination
	add := command.EncodeMoveCursor(outbox.Change{To: outbox.Cursor{Destination: 1}})
	s.verdict(add, command.Applied)
	s.verdict(add, command.Absent)
	s.verdict(add[:len(add)-1], command.Malformed)
	f(outgoing, `m{a="b"}`, 3, `0: m{a="b"} 2 at 3 after 1`, 2)
	f(outgoing, `m{a="b"}`, 5, `1: m{a="b"} 3 at 5 after 3`, 3)
	f(outgoing, `m{a="b"}`, 5, "", 3)
	f(outgoing, `m{a="b"}`, 3, "", 2)
	f(outgoing, `m{a="b"}`, 4, `2: m{a="b"} 4 at 4 after 5`, 4)
	f(outgoing, `m{a="b"}`, 6, `3: m{a="b"} NaN at 6 after 5`, metric.StaleMarker)
	f(rules.KeepValues, "pushed", 7, "", 1)
	f(outgoing, metric.JournalName+`{a="b"}`, 7, "", 1)
	histogram := rawdata.AppendRecord(nil, rawdata.Record{Payload: []byte("histogram")})
	f(outgoing, "h", 8, "4: h 0histogram at 8 after 0", histogram...)
	f(outgoing, "h", 8, "", histogram...)
	f(outgoing, metric.ExemplarsName, 8, "", histogram...)
	before := s.machine.Outbox(0)
	restart()
	if got := s.machine.Outbox(0); !reflect.DeepEqual(got, before) || q.rewound != 5 || s.machine.Outbox(1).HasReplica {
		t.Errorf("after a restart: %+v, rewound to %d, want %+v and 5", got, q.rewound, before)
	}
}
