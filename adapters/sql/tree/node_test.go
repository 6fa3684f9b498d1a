package tree_test

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/raftmetrics/raftmetrics/adapters/sql/tree"
)

// echo is an engine whose SQL is the JSON itself.
type echo struct{}

func (echo) Serialize(sql string) (string, error)          { return sql, nil }
func (echo) Deserialize(serialized string) (string, error) { return serialized, nil }

// future is SELECT abs(x) FROM cpu from a DuckDB that has keys and clauses which this package does not know.
const future = `{"error":false,"statements":[{"node":{
	"type":"SELECT_NODE","cte_map":{"map":[]},"modifiers":[],"where_clause":null,"group_expressions":[],"having":null,
	"sample":null,"hints":[1,["a"],18446744073709551615],
	"connect_by":{"start":[[{"type":"BASE_TABLE","alias":"","sample":null,"schema_name":"","table_name":"hidden"}]]},
	"from_table":{"type":"BASE_TABLE","alias":"","sample":null,"schema_name":"","table_name":"cpu","is_only":true},
	"select_list":[{"class":"FUNCTION","type":"FUNCTION","alias":"","function_name":"abs","filter":null,
		"order_bys":{"type":"ORDER_MODIFIER","orders":[]},
		"children":[{"class":"COLUMN_REF","type":"COLUMN_REF","alias":"","column_names":["x"]}],
		"on_error":{"class":"FUNCTION","type":"FUNCTION","alias":"","function_name":"glob","filter":null,
			"order_bys":null,"children":[]}}]}}]}`

func parseFuture(t *testing.T) (*tree.Parser, *tree.Node) {
	t.Helper()
	parser := tree.NewParser(echo{}, func(string) string { return "" })
	root, err := parser.Parse(future)
	if err != nil {
		t.Fatal(err)
	}
	return parser, root
}

func expectJSON(t *testing.T, parser *tree.Parser, root *tree.Node, want string) {
	t.Helper()
	decode := func(text string) (value any) {
		decoder := json.NewDecoder(strings.NewReader(text))
		decoder.UseNumber()
		if err := decoder.Decode(&value); err != nil {
			t.Fatal(err)
		}
		return value
	}
	got, err := parser.Deserialize(root)
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(decode(want), decode(got)); diff != "" {
		t.Errorf("the tree (-want +got):\n%s", diff)
	}
}

func TestUnknownKeysPassThrough(t *testing.T) {
	parser, root := parseFuture(t)
	changed := root.Clone()
	for _, table := range changed.Find(tree.OfKind(tree.KindTable)) {
		tree.As[tree.Table](table).Name += "2"
	}
	tree.As[tree.ColumnRef](changed.Query().Items()[0].Arg(0)).Path[0] = "y"
	expectJSON(
		t,
		parser,
		changed,
		strings.NewReplacer("cpu", "cpu2", "hidden", "hidden2", `"x"`, `"y"`).Replace(future),
	)
	expectJSON(t, parser, root, future)
}

func TestUnknownKeysAreSearched(t *testing.T) {
	_, root := parseFuture(t)
	var got []string
	root.Walk(func(n *tree.Node) {
		if name := n.TableName() + n.FunctionName(); name != "" {
			got = append(got, name)
		}
	})
	if diff := cmp.Diff([]string{"hidden", "cpu", "abs", "glob"}, got); diff != "" {
		t.Errorf("tables and calls (-want +got):\n%s", diff)
	}
}

func TestWrongAccessPanics(t *testing.T) {
	_, root := parseFuture(t)
	call := root.Query().Items()[0]
	if name, table := tree.As[tree.Call](call).Name, tree.Peek[tree.Table](call).Name; name != "abs" || table != "" {
		t.Errorf("the function %q and the table %q, want abs and none", name, table)
	}
	defer func() {
		const want = `tree: a node of the kind "FUNCTION" is no *tree.Table`
		if got := recover(); got != want {
			t.Errorf("panic: %v, want %s", got, want)
		}
	}()
	tree.As[tree.Table](call)
}
