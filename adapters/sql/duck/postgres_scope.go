package duck

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// field is a column of a query's input or result.
type field struct {
	spelling string // PostgreSQL's name, masked
	name     string // DuckDB's; "" if it generates one
	table    string // the qualifier, if it has one
	joined   bool   // USING has merged it with another, so only a qualified name refers to it
	item     node   // of the select list, unless a star has added it
}

// unknownFields stands for any number of columns, such as the labels of promql().
var unknownFields = field{}

func (f field) isUnknown() bool { return f.spelling == "" }

func (f field) isTitled() bool { return f.item.text(keyAlias) != "" }

// sql returns an expression that DuckDB does not take for a column of the result, if the input has the field.
func (f field) sql() string {
	if f.table == "" {
		return "coalesce(" + quoteName(f.name) + ", NULL)"
	}
	return quoteName(f.table) + "." + quoteName(f.name)
}

// fields are columns in DuckDB's order.
type fields []field

func (l fields) where(keep func(field) bool) (kept fields) {
	for _, f := range l {
		if keep(f) {
			kept = append(kept, f)
		}
	}
	return kept
}

// of returns the columns that a qualifier selects, or those that need none.
func (l fields) of(table string) fields {
	return l.where(
		func(f field) bool { return (table == "" && !f.joined) || (table != "" && sameName(f.table, table)) },
	)
}

func (l fields) spelled(spelling string) fields {
	return l.where(func(f field) bool { return f.spelling == spelling })
}

func (l fields) without(i int) fields { return slices.Concat(l[:i], l[i+1:]) }

func (l fields) isIncomplete() bool { return slices.ContainsFunc(l, field.isUnknown) }

// has reports whether DuckDB finds one of the columns by a name.
func (l fields) has(name string) bool {
	return slices.ContainsFunc(l, func(f field) bool { return sameName(f.name, name) })
}

// hasTitle is has for the columns with an alias.
func (l fields) hasTitle(name string) bool { return l.where(field.isTitled).has(name) }

// shows reports whether a result has the column with a spelling, under any title.
func (l fields) shows(spelling string) bool {
	return slices.ContainsFunc(l, func(f field) bool {
		return f.spelling == spelling || foldCase(lastName(f.item)) == spelling
	})
}

// position returns the index of the only column with a spelling, or -1 if that is not known.
func (l fields) position(spelling string) int {
	at := slices.IndexFunc(l, func(f field) bool { return f.spelling == spelling })
	if len(l.spelled(spelling)) != 1 || l[:at].isIncomplete() {
		return -1
	}
	return at
}

// asTable returns the columns of a table that is made of these. DuckDB numbers the names that it has seen before.
func (l fields) asTable(alias string) (columns fields) {
	for _, f := range l {
		name := f.name
		for number := 1; name != "" && columns.has(name); number++ {
			name = fmt.Sprint(f.name, "_", number)
		}
		columns = append(columns, field{spelling: f.spelling, name: name, table: alias})
	}
	return columns
}

// scope has the names that a query can refer to.
type scope struct {
	outer   *scope
	clauses map[string]fields // of WITH, by their names in lower case
	input   fields
}

// find returns the innermost column with a spelling, unless there are several, and the others up to its scope.
func (s *scope) find(table, spelling string) (column field, others fields, found bool) {
	for ; s != nil; s = s.outer {
		columns := s.input.of(table)
		others = append(others, columns.where(func(f field) bool { return f.spelling != spelling })...)
		if exact := columns.spelled(spelling); exact != nil {
			return exact[0], others, len(exact) == 1 && exact[0].name != ""
		}
		if columns.isIncomplete() || (table != "" && columns != nil) {
			break
		}
	}
	return field{}, nil, false
}

// from resolves the references in an item of a FROM clause, and returns its columns.
func (r *resolver) from(item node, s *scope) fields {
	columns, alias := fields{unknownFields}, aliasOf(item)
	switch item.text(keyType) {
	case "EMPTY":
		return nil
	case "JOIN":
		return r.join(item, s)
	case typeTable:
		columns = r.columnsOfTable(item, s)
	case "SUBQUERY":
		columns = r.query(item.child(keySubquery).child(keyNode), s)
	case typeTableFunction:
		r.expressions(item[keyFunction], s, nil)
		switch name := foldCase(item.child(keyFunction).text(keyFunctionName)); {
		case name == "promql":
			columns = append(metricFields(columnsOf(nil)), unknownFields)
		case name != aggregateFunction && alias != "" && len(item.list(keyColumnNameAlias)) == 0:
			columns = r.renamed(columns, []any{alias}) // see markTableFunction
		}
	}
	return r.renamed(columns, item.list(keyColumnNameAlias)).asTable(r.original(alias))
}

func (r *resolver) join(item node, s *scope) fields {
	left := r.from(item.child(keyLeft), s)
	right := r.from(item.child(keyRight), &scope{outer: s, input: left}) // it may be lateral
	r.expressions(item[keyCondition], &scope{outer: s, input: slices.Concat(left, right)}, nil)
	using := r.renamed(nil, item.list(keyUsingColumns))
	if item.text(keyRefType) == "NATURAL" {
		using = left.where(func(f field) bool { return f.name != "" && right.has(f.name) })
	}
	var columns fields
	for i, f := range slices.Concat(left, right) {
		if !f.joined && using.has(f.name) {
			if i < len(left) {
				columns = append(columns, field{spelling: f.spelling, name: f.name})
			}
			f.joined = true
		}
		columns = append(columns, f)
	}
	return columns
}

func (r *resolver) columnsOfTable(table node, s *scope) fields {
	name := r.original(table.text(keyTableName))
	for ; s != nil && table.text(keySchemaName) == ""; s = s.outer {
		if columns, defined := s.clauses[foldCase(name)]; defined {
			return columns
		}
	}
	if !inMetricSchema(table) || library().tables[r.catalogName(table)] != "" {
		return fields{unknownFields}
	}
	candidates := slices.Compact([]string{name, foldCase(table.text(keyTableName))}) // see foldTableNames
	for _, name := range candidates {
		r.err = cmp.Or(r.err, r.describeMetrics([]string{name}, r.statement))
		if r.columns[name] != nil {
			return metricFields(r.columns[name])
		}
	}
	return fields{unknownFields}
}

func metricFields(columns []column) (all fields) {
	for _, c := range columns {
		spelling := c.name
		if c.tag != "" && !strings.EqualFold(c.tag, columnTime) && !strings.EqualFold(c.tag, columnValue) {
			spelling = c.tag
		}
		all = append(all, field{spelling: mask(spelling), name: c.name})
	}
	return all
}

// renamed returns columns of which the first have other names.
func (r *resolver) renamed(columns fields, aliases []any) (all fields) {
	for _, alias := range aliases {
		name, _ := alias.(string)
		all = append(all, field{spelling: foldCase(name), name: r.original(name)})
	}
	known := min(len(aliases), len(columns))
	if columns[:known].isIncomplete() {
		return append(all, unknownFields)
	}
	return append(all, columns[known:]...)
}

// columnsOfItem returns the columns for an item of a select list. A replaced reference keeps its name.
func (r *resolver) columnsOfItem(item node, s *scope) fields {
	if isStar(item) {
		isPlain := item[keyColumns] != true && !slices.ContainsFunc(starClauses, func(key string) bool {
			return len(item.list(key)) > 0
		})
		if !isPlain {
			return fields{unknownFields}
		}
		return s.input.of(r.original(item.text(keyRelationName)))
	}
	if item[respelled] != nil && item.text(keyAlias) == "" {
		item[keyAlias] = foldCase(lastName(item))
	}
	name := outputName(item)
	f := field{spelling: foldCase(cmp.Or(name, "?column?")), item: item}
	if !isUnnamed(item) {
		f.name = r.original(name)
	}
	return fields{f}
}

// starClauses are DuckDB's ways to change the columns of a star.
var starClauses = []string{keyExcludeList, "qualified_exclude_list", "replace_list", "rename_list"}
