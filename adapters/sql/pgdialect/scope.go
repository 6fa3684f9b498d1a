package pgdialect

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/raftmetrics/raftmetrics/adapters/sql/tree"
)

// field is a column of a query's input or result.
type field struct {
	spelling string     // PostgreSQL's name, masked
	name     string     // DuckDB's; "" if it generates one
	table    string     // the qualifier, if it has one
	joined   bool       // USING has merged it with another, so only a qualified name refers to it
	item     *tree.Node // of the select list, unless a star has added it
}

// unknownFields stands for any number of columns, such as the labels of promql().
var unknownFields = field{}

func (f field) isUnknown() bool { return f.spelling == "" }

func (f field) isTitled() bool { return f.item.Alias() != "" }

// sql returns an expression that DuckDB does not take for a column of the result, if the input has the field.
func (f field) sql() string {
	if f.table == "" {
		return "coalesce(" + tree.QuoteName(f.name) + ", NULL)"
	}
	return tree.QuoteName(f.table) + "." + tree.QuoteName(f.name)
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
		func(f field) bool {
			return (table == "" && !f.joined) || (table != "" && tree.SameName(f.table, table))
		},
	)
}

func (l fields) spelled(spelling string) fields {
	return l.where(func(f field) bool { return f.spelling == spelling })
}

func (l fields) without(i int) fields { return slices.Concat(l[:i], l[i+1:]) }

func (l fields) isIncomplete() bool { return slices.ContainsFunc(l, field.isUnknown) }

// has reports whether DuckDB finds one of the columns by a name.
func (l fields) has(name string) bool {
	return slices.ContainsFunc(l, func(f field) bool { return tree.SameName(f.name, name) })
}

// hasTitle is has for the columns with an alias.
func (l fields) hasTitle(name string) bool { return l.where(field.isTitled).has(name) }

// shows reports whether a result has the column with a spelling, under any title.
func (l fields) shows(spelling string) bool {
	return slices.ContainsFunc(l, func(f field) bool {
		return f.spelling == spelling || tree.FoldCase(f.item.ColumnName()) == spelling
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
func (r *resolver) from(item *tree.Node, s *scope) fields {
	columns, alias := fields{unknownFields}, tree.AliasOf(item)
	switch item.Kind() {
	case tree.KindNoTable:
		return nil
	case tree.KindJoin:
		return r.join(tree.As[tree.Join](item), s)
	case tree.KindTable:
		columns = r.columnsOfTable(item, s)
	case tree.KindDerivedTable:
		columns = r.query(item.Query(), s)
	case tree.KindTableFunction:
		r.expressions(item.TableCall(), s, nil)
		switch name := tree.FoldCase(item.TableCall().FunctionName()); {
		case name == "promql":
			columns = append(
				metricFields([]tree.Column{{Name: tree.ColumnTime}, {Name: tree.ColumnValue}}),
				unknownFields,
			)
		case name != "aggregate" && alias != "" && len(item.ColumnAliases()) == 0:
			columns = r.renamed(columns, []string{alias}) // see markTableFunction
		}
	default:
	}
	return r.renamed(columns, item.ColumnAliases()).asTable(r.original(alias))
}

func (r *resolver) join(item *tree.Join, s *scope) fields {
	left := r.from(item.Left, s)
	right := r.from(item.Right, &scope{outer: s, input: left}) // it may be lateral
	r.expressions(item.Condition, &scope{outer: s, input: slices.Concat(left, right)}, nil)
	using := r.renamed(nil, item.Using)
	if item.Form == "NATURAL" {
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

func (r *resolver) columnsOfTable(table *tree.Node, s *scope) fields {
	name := r.original(table.TableName())
	for ; s != nil && table.SchemaName() == ""; s = s.outer {
		if columns, defined := s.clauses[tree.FoldCase(name)]; defined {
			return columns
		}
	}
	if !tree.InMetricSchema(table) || library().tables[r.translation.catalogName(table)] != "" {
		return fields{unknownFields}
	}
	candidates := slices.Compact([]string{name, tree.FoldCase(table.TableName())}) // see foldTableNames
	for _, name := range candidates {
		columns, err := r.translation.host.MetricColumns(name)
		r.err = cmp.Or(r.err, err)
		if columns != nil {
			return metricFields(columns)
		}
	}
	return fields{unknownFields}
}

func metricFields(columns []tree.Column) (all fields) {
	for _, c := range columns {
		spelling := c.Name
		if c.Tag != "" && !strings.EqualFold(c.Tag, tree.ColumnTime) && !strings.EqualFold(c.Tag, tree.ColumnValue) {
			spelling = c.Tag
		}
		all = append(all, field{spelling: mask(spelling), name: c.Name})
	}
	return all
}

// renamed returns columns of which the first have other names.
func (r *resolver) renamed(columns fields, aliases []string) (all fields) {
	for _, name := range aliases {
		all = append(all, field{spelling: tree.FoldCase(name), name: r.original(name)})
	}
	known := min(len(aliases), len(columns))
	if columns[:known].isIncomplete() {
		return append(all, unknownFields)
	}
	return append(all, columns[known:]...)
}

// columnsOfItem returns the columns for an item of a select list. A replaced reference keeps its name.
func (r *resolver) columnsOfItem(item *tree.Node, s *scope) fields {
	if tree.IsStar(item) {
		star := tree.As[tree.Star](item)
		if star.IsColumns || len(star.Excluded)+len(star.ExcludedQualified)+len(star.Replaced)+len(star.Renamed) > 0 {
			return fields{unknownFields}
		}
		return s.input.of(r.original(star.Table))
	}
	if notesOf(item).respelled != "" && item.Alias() == "" {
		item.SetAlias(tree.FoldCase(item.ColumnName()))
	}
	name := outputName(item)
	f := field{spelling: tree.FoldCase(cmp.Or(name, "?column?")), item: item}
	if !tree.IsUnnamed(item) {
		f.name = r.original(name)
	}
	return fields{f}
}
