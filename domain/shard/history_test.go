package shard_test

import (
	"testing"

	"github.com/raftmetrics/raftmetrics/domain/shard"
)

func TestHistoryContradictsEveryOtherTerm(t *testing.T) {
	terms := []uint64{1: 1, 2, 2, 2, 4, 4}
	history := shard.History{
		{Index: 1, Term: 1}, {Index: 2, Term: 2}, {Index: 4, Term: 2}, {Index: 5, Term: 4}, {Index: 6, Term: 4},
	}
	for index := uint64(1); index <= 8; index++ {
		for term := uint64(1); term <= 5; term++ {
			want := term < 4
			if index < uint64(len(terms)) {
				want = term != terms[index]
			}
			point := shard.History{{Index: index, Term: term}}
			if history.Contradicts(point) != want || point.Contradicts(history) != want {
				t.Errorf("%v contradicts: %v, want %v", point, !want, want)
			}
		}
	}
}
