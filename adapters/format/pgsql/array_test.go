package pgsql

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/jackc/pgx/v5/pgtype"

	"github.com/raftmetrics/raftmetrics/domain/query/statement"
	"github.com/raftmetrics/raftmetrics/tests/support/testseed"
)

func TestRandomArrays(t *testing.T) {
	dice, types := rand.New(rand.NewPCG(testseed.Get(t), 0)), pgtype.NewMap()
	parts := []string{"", "a", "é", " ", "\n", ",", `"`, `\`, "{", "}", "NULL", "'"}
	pick := func() string { return parts[dice.IntN(len(parts))] }
	for range 2000 {
		want := make([]pgtype.Text, dice.IntN(4))
		for i := range want {
			want[i] = pgtype.Text{String: pick() + pick() + pick(), Valid: dice.IntN(5) > 0}
		}
		text, err := types.Encode(pgtype.TextArrayOID, pgtype.TextFormatCode, want, nil)
		got, valid := ParseArray(string(text))
		if err != nil || !valid || !slices.EqualFunc(got, want, func(g statement.Parameter, w pgtype.Text) bool {
			return g.Null != w.Valid && (g.Null || g.Text == w.String)
		}) {
			t.Fatalf("%q is read as %v (%v), want %v", text, got, err, want)
		}
	}
	for _, text := range []string{"", "[1]", "{{1},{2}}", "{a,}", `{"a}`, `{"a"b}`} {
		if got, valid := ParseArray(text); valid {
			t.Errorf("%q is read as %v, want a rejection", text, got)
		}
	}
}
