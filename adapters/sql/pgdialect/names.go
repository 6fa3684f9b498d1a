package pgdialect

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/raftmetrics/raftmetrics/adapters/sql/tree"
)

// foldTableNames puts the unquoted names of tables into lower case, unless a metric has exactly such a name.
func (t *translation) foldTableNames(parsed *tree.Node) error {
	for _, table := range parsed.Find(tree.OfKind(tree.KindTable)) {
		name := table.TableName()
		if name == strings.ToLower(name) || strings.Contains(t.stmt.SQL(), tree.QuoteName(name)) {
			continue
		}
		exists, err := t.host.HasMetric(name)
		if err != nil {
			return err
		}
		if !exists {
			tree.As[tree.Table](table).Name = strings.ToLower(name)
		}
	}
	return nil
}

// parsedNames are the functions that DuckDB's parser renames.
var parsedNames = map[string]string{
	"count_star": "count", "quantile_cont": "percentile_cont", "quantile_disc": "percentile_disc",
	string(tree.OpCoalesce): "coalesce",
}

// outputName returns the name that PostgreSQL gives to an item of a select list.
func outputName(item *tree.Node) string {
	function := item.FunctionName()
	switch {
	case item.Alias() != "":
		return item.Alias()
	case tree.Peek[tree.Cast](item).WrittenAsCall:
		return "date"
	case item.Kind() == tree.KindCast:
		return outputName(item.Operand())
	case function == "date_part" && isExtract(item):
		return "extract"
	}
	return cmp.Or(parsedNames[cmp.Or(function, string(item.Op()))], function, item.ColumnName())
}

// resolveImplicitNames lets a statement refer to count(*) as count. The columns of its result keep DuckDB's names.
func resolveImplicitNames(parsed *tree.Node) error {
	top := parsed.Query()
	for top.Is(tree.KindSetOperation) {
		top = top.Branches()[0]
	}
	shown := top.Items()
	for _, query := range parsed.Find(tree.OfKind(tree.KindSelect)) {
		for _, modifier := range query.Modifiers() {
			orderByOutput(query, tree.As[tree.Modifier](modifier))
		}
		for _, item := range query.Items() {
			name := outputName(item)
			refers := func(n *tree.Node) bool { return tree.SameName(n.ColumnName(), name) }
			mayBeShown := slices.ContainsFunc(shown, func(n *tree.Node) bool {
				return n.Position() == item.Position() || (tree.IsStar(n) && item.Contains(refers))
			})
			taken := slices.ContainsFunc(query.Items(), func(n *tree.Node) bool {
				return (!tree.IsUnnamed(n) && tree.SameName(outputName(n), name)) ||
					(tree.IsStar(n) && item.Contains(refers))
			})
			if name != "" && tree.IsUnnamed(item) && !mayBeShown && !taken &&
				len(parsed.Find(refers)) > len(query.Find(refers)) {
				item.SetAlias(name)
			}
		}
	}
	return nil
}

// orderByOutput makes the names in ORDER BY mean columns of the result rather than of the input. Where the input is
// still available it breaks ties, so that SELECT time::date … ORDER BY time stays in the order of the samples.
func orderByOutput(query *tree.Node, modifier *tree.Modifier) {
	items := query.Items()
	for _, order := range modifier.Orders {
		key := tree.As[tree.Order](order).Key
		matches := func(item *tree.Node) bool { return tree.SameName(outputName(item), key.ColumnName()) }
		at := slices.IndexFunc(items, matches)
		if at < 0 || len(key.Path()) != 1 ||
			slices.ContainsFunc(
				items,
				func(n *tree.Node) bool { return tree.IsStar(n) || (matches(n) && !tree.IsUnnamed(n)) },
			) {
			continue
		}
		if matches(items[at].Operand()) && items[at].Operand().Kind() == tree.KindColumn &&
			len(query.GroupBy()) == 0 && !slices.ContainsFunc(items, hasAggregate) {
			modifier.Orders = append(modifier.Orders, order.Clone())
		}
		tree.Wrap(key, strconv.Itoa(at+1))
	}
}

// dropDatabaseNames turns metrics.public.cpu into public.cpu. The PostgreSQL port has one database under any name, and
// ODBC's driver qualifies tables with that of the login.
func dropDatabaseNames(parsed *tree.Node) {
	databases := map[string]bool{}
	for _, n := range parsed.Find(tree.OfKind(tree.KindTable)) {
		if table := tree.As[tree.Table](n); tree.SameName(table.Schema, tree.SchemaPublic) {
			databases[tree.FoldCase(table.Catalog)] = true
			table.Catalog = ""
		}
	}
	parsed.Walk(func(n *tree.Node) {
		if path := n.Path(); len(path) == 4 && databases[tree.FoldCase(path[0])] {
			tree.As[tree.ColumnRef](n).Path = path[1:]
		}
	})
}

// Spelling returns a name of the statement as PostgreSQL reads it, which folds those without quotes.
func (d *Dialect) Spelling(name string) string {
	if strings.Contains(d.writtenSQL, tree.QuoteName(name)) {
		return name
	}
	return tree.FoldCase(name)
}
