package duck

import (
	"errors"
	"maps"
	"strings"
	"testing"

	"github.com/raftmetrics/raftmetrics/adapters/sql/tree"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// TestDialectSettings runs a statement for each setting with it, and without it.
func TestDialectSettings(t *testing.T) {
	cases := map[string]struct{ expression, want string }{
		"lambda_syntax":                {"list_transform([1], x -> x + 1)", "[2]"},
		"error_on_division_by_zero":    {"coalesce(1 // 0, 1 % 0, -1)", "-1"},
		"order_by_non_integer_literal": {"(SELECT 1 ORDER BY true)", "1"},
	}
	all := dialectSettings
	t.Cleanup(func() { dialectSettings = all })
	complete := openForTest(t)
	for name := range all {
		c := cases[name]
		sql := "SELECT (" + c.expression + ")::VARCHAR"
		if got, _, err := complete.query(sql); got != c.want || err != nil {
			t.Errorf("%s: %s=%s, %v, want %s", name, sql, got, err, c.want)
		}
		dialectSettings = maps.Clone(all)
		delete(dialectSettings, name)
		if got, _, _ := openForTest(t).query(sql); got == c.want {
			t.Errorf("%s does not need %s", sql, name)
		}
	}
}

func TestWithHidesNoOtherStatement(t *testing.T) {
	i := openForTest(t)
	for _, hidden := range []string{
		"COPY (SELECT 1) TO '/dev/null'", "DELETE FROM cpu RETURNING 1", "INSERT INTO cpu VALUES (1) RETURNING 1",
		"UPDATE cpu SET value = 1 RETURNING 1",
		"MERGE INTO cpu USING mem ON true WHEN MATCHED THEN DELETE RETURNING 1",
	} {
		for _, form := range []string{
			"WITH x AS ($) FROM x", "WITH x AS ($) SELECT 1", "WITH x AS MATERIALIZED ($) SELECT 1",
			"FROM (WITH x AS ($) SELECT 1)", "SELECT (WITH x AS ($) SELECT 1)", "DESCRIBE WITH x AS ($) SELECT 1",
			"WITH y AS (WITH x AS ($) FROM x) SELECT 1 UNION SELECT 2", "WITH RECURSIVE x AS ($) SELECT 1",
		} {
			text := strings.Replace(form, "$", hidden, 1)
			if _, err := i.trees.Parse(text); err == nil || fault.KindOf(err) != fault.Invalid {
				t.Errorf("%s: %v, want it rejected", text, err)
			}
		}
	}
}

func TestUnknownShapesAreRejected(t *testing.T) {
	const text = "WITH x AS (SELECT abs(1) FROM cpu) FROM x"
	i := openForTest(t)
	for name, change := range map[string][2]string{
		"query":      {`"query":{"node":{"type":"SELECT_NODE"`, `"query":{"node":{"type":"DELETE_QUERY_NODE"`},
		"table":      {`"BASE_TABLE"`, `"MATCH_RECOGNIZE"`},
		"expression": {`"class":"FUNCTION"`, `"class":"PATTERN"`},
		"key":        {`"children"`, `"operands"`},
		"type":       {`"function_name":"abs"`, `"function_name":["abs"]`},
	} {
		parser := tree.NewParser(edited{&i.parser, change[0], change[1]}, argumentHint)
		if _, err := parser.Parse(text); !errors.Is(err, tree.ErrUnknownShape) {
			t.Errorf("a tree with an unknown %s: %v", name, err)
		}
	}
	for _, plan := range []string{
		`{"type":"LOGICAL_TOP_N","orders":[]}`,
		`{"type":"LOGICAL_FILTER","expressions":[{"expression_class":"BOUND_PATTERN"}]}`,
		`{"expression_class":"BOUND_FUNCTION","type":"COMPARE_EQUAL","operands":[]}`,
	} {
		if _, err := tree.ReadPlan(`{"plans":[` + plan + `]}`); !errors.Is(err, tree.ErrUnknownShape) {
			t.Errorf("the plan %v: %v", plan, err)
		}
	}
}

// edited is an engine whose trees have one string replaced.
type edited struct {
	tree.Engine
	old, with string
}

func (e edited) Serialize(sql string) (string, error) {
	serialized, err := e.Engine.Serialize(sql)
	return strings.Replace(serialized, e.old, e.with, 1), err
}
