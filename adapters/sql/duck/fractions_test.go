package duck_test

import (
	"fmt"
	"math/big"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"

	"github.com/raftmetrics/raftmetrics/domain/query/statement"
	"github.com/raftmetrics/raftmetrics/tests/support/testseed"
	"github.com/raftmetrics/raftmetrics/tests/support/tier"
)

var dialects = map[string]statement.Dialect{"DuckDB": statement.DuckDB, "PostgreSQL": statement.PostgreSQL}

// outcomeOf returns the rows of a statement, separated by spaces, and then its error or warnings.
func outcomeOf(t *testing.T, dialect statement.Dialect, text string, p ...statement.Parameter) string {
	t.Helper()
	s := newSource()
	s.dialect = dialect
	got, err := run(t, s, text, statement.CSV, p...)
	_, rows, _ := strings.Cut(got, "\n")
	words := strings.Fields(rows)
	if err != nil {
		words = append(words, "rejected:", err.Error())
	}
	for _, warning := range s.warnings {
		words = append(words, "warned:", warning)
	}
	return strings.Join(words, " ")
}

func TestFractionsAreNotRoundedInSilence(t *testing.T) {
	const rejected = "rejected:"
	check := func(text string, p statement.Parameter, want string) {
		t.Helper()
		for name, dialect := range dialects {
			got := outcomeOf(t, dialect, text, p)
			advises := strings.HasSuffix(want, ":") && strings.HasPrefix(got, want) && strings.Contains(got, "::DOUBLE")
			if got != want && !advises {
				t.Errorf("%s with %+v in the dialect of %s\n%s, want %s", text, p, name, got, want)
			}
		}
	}
	f := func(text, value, want string) {
		t.Helper()
		check(text, statement.Parameter{Text: value}, want)
	}
	f("SELECT 1000 * (1 - $1)", "0.0754", "924.6")
	f("SELECT (100 - $1) / 100", "125e-1", "0.875")
	f("SELECT abs(TRY(1 - $1))", "0.25", "0.75")
	f("SELECT 9007199254740993 - $1", "9007199254740992.5", "0.5")
	f("SELECT range - $1, count(*) FROM range(2) GROUP BY range - $1 ORDER BY 1", "0.5", "-0.5,1 0.5,1")
	f("SELECT count(*) FROM range(5) WHERE range = ANY($1)", "{0.4,2}", "1")
	f("SELECT list_transform([1], lambda x: x - $1)[1]", "0.25", "0.75")
	f("SELECT quantile_cont(value, 1 - $1) FROM mem", "0.25", "25.0")
	f("FROM unnest([1, $1])", "2.5", "1.0 2.5")
	f("PIVOT (SELECT 2 AS k FROM mem) ON k IN ($1) USING count(*)", "1.5", "0")
	f("SELECT '1.5' = $1, 1 - $1, $1", "1.50", "false,-0.5,1.50")

	for _, text := range []string{
		"FROM range(5) LIMIT $1", "FROM range(5) OFFSET $1", "FROM range($1)", "FROM generate_series(1, 5 - $1)",
		"SELECT round(1.2345, $1)", "SELECT left('abc', $1)", "SELECT lag(range, 1, $1) OVER () FROM range(2)",
		"SELECT count(*) OVER (ROWS $1 PRECEDING) FROM range(3)",
	} {
		f(text, "2.5", rejected)
		check(text, statement.Parameter{Type: statement.Int32, Text: "2.5"}, rejected)
	}
	f("SELECT 1 + $1", "0.5", rejected)
	f("SELECT 1 - $1", "1e-999", rejected)

	f("SELECT 1 = nullif($1, '')", "1.4", rejected)
	f("WITH p AS (SELECT $1 AS d) SELECT d::DECIMAL(9,2) FROM p", "0.004", rejected)
	f("SELECT price::DECIMAL(9,2) FROM unnest($1::TEXT[]) t(price)", "{0.004,1}", rejected)

	// These lose nothing, or are meant to round.
	f("SELECT $1::DECIMAL(9,2)", "0.004", "0.00")
	f("SELECT $1::INT", "2.4", "2")
	f("SELECT ($1::DECIMAL(9,2)[])[1]", "{0.004}", "0.00")
	check("SELECT $1::DECIMAL(9,2)", statement.Parameter{Type: statement.Float64, Text: "0.004"}, "0.00")
	f("SELECT 2500 * $1::DECIMAL", "0.0004", "1.0")
	f("SELECT coalesce($1, 1.25)", "0.5", "0.50")
	f("FROM range(5) LIMIT $1", "2.0", "0 1")
	f("SELECT $1::DECIMAL(9,2), $1::DOUBLE, $1::DOUBLE::INT", "0.2500", "0.25,0.25,0")
	f("SELECT count(*) FROM mem WHERE host <> $1 AND value > $1", "10.5", "2")
	f("SELECT split_part($1, '.', 1)::INT, length($1)", "1.5", "1,3")
	f("SELECT price::DECIMAL(9,3) FROM unnest($1::TEXT[]) t(price)", "{0.004,1}", "0.004 1.000")
	f("SELECT epoch(to_timestamp($1))", "1.5", "1.5")
	check("SELECT $1::INT", statement.Parameter{Type: statement.Float64, Text: "2.4"}, "2")
}

// TestFractionsAgreeWithExactArithmetic puts a random string beside a random integer or decimal.
func TestFractionsAgreeWithExactArithmetic(t *testing.T) {
	tier.Slow(t)
	r := rand.New(rand.NewPCG(testseed.Get(t), 0))
	for range testseed.Cases(t, 150) {
		scale, decimals := r.IntN(2)*r.IntN(5), r.IntN(8)
		neighbour := big.NewRat(r.Int64N(2000)-1000, 1)
		neighbour.Quo(neighbour, powerOfTen(scale))
		value := big.NewRat(r.Int64N(41)-20, 1)
		value.Add(value.Quo(value, powerOfTen(decimals)), neighbour) // so near that rounding changes comparisons
		kind := pick(r, "SMALLINT", "INTEGER", "BIGINT", "HUGEINT")
		if scale > 0 {
			kind = fmt.Sprintf("DECIMAL(%s, %d)", pick(r, "9", "18", "38"), scale)
		}
		p := statement.Parameter{Text: value.FloatString(max(scale, decimals) + r.IntN(2))}
		expression, want := randomCalculation(r, neighbour, value)
		literal := neighbour.FloatString(scale) + "::" + kind
		text := pick(r, "SELECT $e FROM (SELECT $l AS n) t", "SELECT max($e) FROM (VALUES ($l)) t(n)",
			"WITH t AS (SELECT $l AS n) SELECT (SELECT $e) FROM t", "SELECT $e FROM (SELECT $l AS n) t GROUP BY $e",
			"SELECT "+strings.ReplaceAll(expression, "(n)", "($l)"))
		text = strings.NewReplacer("$e", expression, "$l", literal).Replace(text)
		for name, dialect := range dialects {
			got := outcomeOf(t, dialect, text, p)
			number, err := strconv.ParseFloat(got, 64)
			if exact, _ := want.Float64(); err != nil || number < exact-1e-9 || number > exact+1e-9 {
				t.Errorf("%s with %s in the dialect of %s\n%s, want %v", text, p.Text, name, got, exact)
			}
			if losesNothing := new(big.Rat).Mul(value, powerOfTen(scale)).IsInt(); losesNothing {
				quoted := strings.ReplaceAll(text, "$1", "'"+p.Text+"'")
				if want := outcomeOf(t, dialect, quoted); got != want {
					t.Errorf("%s in the dialect of %s\n%s with a parameter, want %s", quoted, name, got, want)
				}
			}
		}
	}
}

func powerOfTen(n int) *big.Rat {
	return new(big.Rat).SetInt(new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(n)), nil))
}

// randomCalculation returns an expression of (n) and $1, and its value for n and p.
func randomCalculation(r *rand.Rand, n, p *big.Rat) (string, *big.Rat) {
	difference, order := new(big.Rat).Sub(n, p), n.Cmp(p)
	greatest := map[int]*big.Rat{-1: p, 0: p, 1: n}[order]
	switch r.IntN(6) {
	case 0:
		return "((n) - $1)", difference
	case 1:
		return "20 * ((n) - $1)", difference.Mul(difference, big.NewRat(20, 1))
	case 2:
		return pick(r, "greatest((n), $1)", "list_max([(n), $1])", "CASE WHEN (n) > $1 THEN (n) ELSE $1 END"), greatest
	case 3:
		return pick(r, "coalesce($1, (n))", "if((n) IS NULL, (n), $1)", "abs(coalesce($1, (n)) + 2000) - 2000"), p
	case 4:
		return "CASE WHEN (n) IN ($1, 5000) THEN 0 WHEN (n) < $1 THEN -1 ELSE 1 END", big.NewRat(int64(order), 1)
	default:
		return "CASE WHEN (n) BETWEEN $1 AND 5000 THEN 1 ELSE 0 END", big.NewRat(int64(min(order+1, 1)), 1)
	}
}
