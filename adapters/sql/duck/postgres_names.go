package duck

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/raftmetrics/raftmetrics/adapters/sql/wire"
)

// foldTableNames puts the unquoted names of tables into lower case, unless a metric has exactly such a name.
func (t *translation) foldTableNames(parsed node) error {
	for _, table := range parsed.find(func(n node) bool { return n.text(keyType) == typeTable }) {
		name := table.text(keyTableName)
		if name == strings.ToLower(name) || strings.Contains(t.sql, quoteName(name)) {
			continue
		}
		known, err := t.do(wire.Request{Columns: []string{name}})
		if err != nil {
			return err
		}
		if !known.Tables[0].Exists {
			table[keyTableName] = strings.ToLower(name)
		}
	}
	return nil
}

// parsedNames are the functions that DuckDB's parser renames.
var parsedNames = map[string]string{
	"count_star": "count", "quantile_cont": "percentile_cont", "quantile_disc": "percentile_disc",
	"OPERATOR_COALESCE": "coalesce",
}

// outputName returns the name that PostgreSQL gives to an item of a select list.
func outputName(item node) string {
	function := item.text(keyFunctionName)
	switch {
	case item.text(keyAlias) != "":
		return item.text(keyAlias)
	case item[writtenAsCall] == true:
		return "date"
	case item.text(keyClass) == "CAST":
		return outputName(item.child(keyChild))
	case function == "date_part" && isExtract(item):
		return "extract"
	}
	return cmp.Or(parsedNames[cmp.Or(function, item.text(keyType))], function, lastName(item))
}

func isUnnamed(item node) bool { return item.text(keyAlias) == "" && item.text(keyClass) != typeColumn }

// resolveImplicitNames lets a statement refer to count(*) as count. The columns of its result keep DuckDB's names.
func (t *translation) resolveImplicitNames(parsed node) error {
	top := parsed.top()
	for top.item(keyChildren, 0) != nil { // of a set operation
		top = top.item(keyChildren, 0)
	}
	shown := nodes(top.list(keySelectList))
	for _, query := range parsed.find(func(n node) bool { return n.text(keyType) == typeSelect }) {
		for _, modifier := range nodes(query.list(keyModifiers)) {
			orderByOutput(query, modifier)
		}
		for _, item := range nodes(query.list(keySelectList)) {
			name := outputName(item)
			refers := func(n node) bool { return sameName(lastName(n), name) }
			mayBeShown := slices.ContainsFunc(shown, func(n node) bool {
				return n.text(position) == item.text(position) || (isStar(n) && len(item.find(refers)) > 0)
			})
			taken := slices.ContainsFunc(nodes(query.list(keySelectList)), func(n node) bool {
				return (!isUnnamed(n) && sameName(outputName(n), name)) || (isStar(n) && len(item.find(refers)) > 0)
			})
			if name != "" && isUnnamed(item) && !mayBeShown && !taken &&
				len(parsed.find(refers)) > len(query.find(refers)) {
				item[keyAlias] = name
			}
		}
	}
	return nil
}

// orderByOutput makes the names in ORDER BY mean columns of the result rather than of the input. Where the input is
// still available it breaks ties, so that SELECT time::date … ORDER BY time stays in the order of the samples.
func orderByOutput(query, modifier node) {
	items := nodes(query.list(keySelectList))
	for _, order := range nodes(modifier.list(keyOrders)) {
		key := order.child(keyExpression)
		matches := func(item node) bool { return sameName(outputName(item), lastName(key)) }
		at := slices.IndexFunc(items, matches)
		if at < 0 || len(key.list(keyColumnNames)) != 1 ||
			slices.ContainsFunc(items, func(n node) bool { return isStar(n) || (matches(n) && !isUnnamed(n)) }) {
			continue
		}
		if matches(items[at].child(keyChild)) && items[at].child(keyChild).text(keyClass) == typeColumn &&
			len(query.list(keyGroupExpressions)) == 0 && !slices.ContainsFunc(items, hasAggregate) {
			modifier[keyOrders] = append(modifier.list(keyOrders), map[string]any(order.clone()))
		}
		wrap(key, strconv.Itoa(at+1))
	}
}
