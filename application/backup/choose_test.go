package backup

import (
	"cmp"
	"testing"

	"github.com/raftmetrics/raftmetrics/domain/shard"
)

func TestChoose(t *testing.T) {
	file := func(source string, term, index uint64) Replica {
		return Replica{Source: source, Path: source, File: Position{term, index}}
	}
	logged := func(c Replica, start, term, end uint64) Replica {
		c.HasLog, c.LogStart, c.LogEnd = true, start, Position{term, end}
		return c
	}
	f := func(name string, copies []Replica, from, log string, end Position) {
		t.Helper()
		got, found := Choose(copies)
		source := func(c *Replica) string {
			if c == nil {
				return ""
			}
			return c.Source
		}
		if found != (end != Position{}) || got.End != end ||
			found && (source(got.File) != from || source(got.Log) != log) {
			t.Errorf("%s: %v from %q and the log of %q at %v, want %q, %q, %v",
				name, found, source(got.File), source(got.Log), got.End, from, log, end)
		}
	}
	f("nothing", nil, "", "", Position{})
	f("a replica that was never filled", []Replica{logged(file("a", 0, 0), 0, 0, 0)}, "a", "a", Position{})
	f("a shard that was never flushed", []Replica{logged(file("a", 0, 0), 1, 2, 9)}, "a", "a", Position{2, 9})
	f("the file of that shard is lost", []Replica{logged(Replica{Source: "a"}, 1, 2, 9)}, "", "a", Position{2, 9})
	f("the log goes on", []Replica{logged(file("a", 2, 5), 3, 2, 9), logged(file("b", 2, 7), 3, 2, 8)}, "a", "a",
		Position{2, 9})
	f("a later term wins over a longer log",
		[]Replica{logged(file("a", 2, 5), 3, 2, 90), logged(file("b", 2, 5), 3, 3, 7)}, "b", "b", Position{3, 7})
	f("the file comes from another copy",
		[]Replica{logged(Replica{Source: "a"}, 3, 2, 9), logged(file("b", 2, 5), 3, 2, 8)}, "b", "a", Position{2, 9})
	f("a gap before the log", []Replica{logged(Replica{Source: "a"}, 7, 2, 9), logged(file("b", 2, 5), 3, 2, 8)}, "b",
		"b", Position{2, 8})
	f("the log is lost", []Replica{file("a", 2, 5), file("b", 2, 4)}, "a", "", Position{2, 5})
	f("the log was reset to a snapshot that is not installed",
		[]Replica{logged(file("a", 1, 3), 8, 2, 8), file("received", 2, 8)}, "received", "", Position{2, 8})
	f("a file is ahead of an old log", []Replica{logged(file("a", 3, 8), 3, 2, 20)}, "a", "", Position{3, 8})
	f("equal copies", []Replica{logged(file("a", 2, 5), 3, 2, 9), logged(file("b", 2, 7), 3, 2, 9)}, "b", "b",
		Position{2, 9})
}

func TestSealedFilesAloneAreTheLastResort(t *testing.T) {
	headless := Replica{
		Source: "headless", Path: "rebuilt", File: Position{3, 90}, Loss: shard.Loss{HeadLost: true, LogUnusable: true},
		HasLog: true, LogStart: 80, LogEnd: Position{3, 99},
	}
	f := func(other Replica, want string) {
		t.Helper()
		for _, replicas := range [][]Replica{{headless, other}, {other, headless}} {
			got, found := Choose(replicas)
			if !found || cmp.Or(got.File, got.Log).Source != want || (got.Loss().HeadLost && got.Log != nil) {
				t.Errorf("beside %+v: chose %+v, %v, want %s", other, got, found, want)
			}
		}
	}
	f(Replica{}, "headless")
	f(Replica{Source: "behind", Path: "head", File: Position{2, 5}}, "behind")
	f(Replica{Source: "log", HasLog: true, LogStart: 1, LogEnd: Position{2, 5}}, "log")
	f(Replica{Source: "empty", Path: "head", HasLog: true, LogStart: 1, LogEnd: Position{1, 1}}, "headless")
	damaged := shard.Loss{Gaps: []shard.Gap{{Samples: 1000}}, LogUnusable: true}
	f(Replica{Source: "damaged", Path: "head", File: Position{2, 5}, Loss: damaged}, "damaged")
	headless.File = Position{}
	f(Replica{}, "headless")
}
