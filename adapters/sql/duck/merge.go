package duck

import (
	"cmp"
	"encoding/json"
	"regexp"
	"slices"
	"strings"

	"github.com/raftmetrics/raftmetrics/adapters/sql/wire"
)

// aggregateFunctions are DuckDB's aggregates. TestFunctionsAreClassified compares them and opaque with its catalog.
var aggregateFunctions = setOf(`any_value approx_count_distinct approx_quantile approx_top_k arbitrary arg_max
	arg_max_null arg_max_nulls_last arg_min arg_min_null arg_min_nulls_last argmax argmin array_agg avg bit_and bit_or
	bit_xor bitstring_agg bool_and bool_or corr count count_if count_star countif covar_pop covar_samp cume_dist
	dense_rank entropy favg fill first first_value fsum group_concat histogram histogram_exact kahan_sum kurtosis
	kurtosis_pop lag last last_value lead list listagg mad max max_by mean median min min_by mode nth_value ntile
	percent_rank product quantile quantile_cont quantile_disc rank rank_dense regr_avgx regr_avgy regr_count
	regr_intercept regr_r2 regr_slope regr_sxx regr_sxy regr_syy reservoir_quantile row_number sem skewness stddev
	stddev_pop stddev_samp string_agg sum sum_no_overflow sumkahan var_pop var_samp variance
	combine_aggr decimal_average lttb variant_group_object compensated_avg compensated_merge compensated_sum`)

// opaque are the functions that are volatile, and the macros that hide such a function or an aggregate.
var opaque = setOf(`current_connection_id current_query current_query_id current_transaction_id currval error
	gen_random_uuid geomean geometric_mean json_group_array json_group_object json_group_structure nextval pg_sleep
	random setseed sleep_ms stats uuid uuidv4 uuidv7 wavg weighted_avg write_log
	assert_true setval variant_group_array vector_type`)

func setOf(names string) map[string]bool {
	set := map[string]bool{}
	for name := range strings.FieldsSeq(names) {
		set[name] = true
	}
	return set
}

// measurePrefix is the prefix of measure column names.
const measurePrefix = "partial_"

// measureColumn finds the measures in an expression of merged.
var measureColumn = regexp.MustCompile(measurePrefix + `(\w+)`)

// merged maps aggregates over samples to the expression that has the same value and type over partials. The value of a
// partial is its minimum, so min(value) is unchanged.
var merged = map[string]string{
	"count_star()":         "CAST(coalesce(sum(partial_count), 0) AS BIGINT)",
	"sum(value)":           compensatedMerge + "(partial_sum, partial_sum_error)",
	"avg(value)":           compensatedMerge + "(partial_sum, partial_sum_error) / sum(partial_count)",
	"min(value)":           "min(value)",
	"max(value)":           "max(partial_max)",
	"min(time)":            "min(partial_first_time)",
	"max(time)":            "max(partial_last_time)",
	"arg_min(value, time)": "arg_min(partial_first, partial_first_time)",
	"arg_max(value, time)": "arg_max(partial_last, partial_last_time)",
}

// synonyms are other ways to write the keys of merged, and their functions.
var synonyms = map[string]string{
	"mean": "avg", "favg": "avg", "fsum": "sum", "kahan_sum": "sum", "sumkahan": "sum",
	"argmin": "arg_min", "min_by": "arg_min", "argmax": "arg_max", "max_by": "arg_max",

	"count()": "count_star()", "count(value)": "count_star()", "count(time)": "count_star()",
	"count(1)":                   "count_star()",
	"first(value ORDER BY time)": "arg_min(value, time)", "last(value ORDER BY time DESC)": "arg_min(value, time)",
	"last(value ORDER BY time)": "arg_max(value, time)", "first(value ORDER BY time DESC)": "arg_max(value, time)",
}

// idempotent are the aggregates whose result does not depend on how often a row occurs.
var idempotent = setOf("min max bool_and bool_or")

// merge is an aggregate of samples, and the expression of partials that replaces it.
type merge struct {
	call node
	sql  string
}

// visitAggregate examines the call of an aggregate function.
func (p *pushdown) visitAggregate(call node, name string) {
	p.aggregates = true
	p.visit(call[keyFilter], columnsOnly)
	distinct, _ := call[keyDistinct].(bool)
	signature := p.signature(call, name)
	sql := merged[signature]
	switch {
	case sql != "" && !distinct:
		p.merges = append(p.merges, merge{call: call, sql: sql})
		for _, found := range measureColumn.FindAllStringSubmatch(sql, -1) {
			if m := wire.Measure(found[1]); !slices.Contains(p.request.Measures, m) {
				p.request.Measures = append(p.request.Measures, m)
			}
		}
	case distinct || idempotent[name] && len(call.list(keyChildren)) == 1:
		p.visit(call[keyChildren], columnsOnly)
		p.visit(call[keyOrderBys], columnsOnly)
	default:
		p.reject("the nodes do not compute " + signature)
	}
}

// signature formats a call as a key of merged. Arguments other than time, value and 1 are written as an ellipsis.
func (p *pushdown) signature(call node, name string) string {
	describe := func(n node) string {
		c, _ := p.columnOf(n)
		switch {
		case c.name == columnTime, c.name == columnValue:
			return c.name
		case n.text(keyClass) == "CONSTANT" && n.child(keyValue)[keyValue] == json.Number("1"):
			return "1"
		}
		return "…"
	}
	var arguments []string
	for _, argument := range nodes(call.list(keyChildren)) {
		arguments = append(arguments, describe(argument))
	}
	words := []string{strings.Join(arguments, ", ")}
	for _, order := range nodes(call.child(keyOrderBys).list(keyOrders)) {
		words = append(words, "ORDER BY", describe(order.child(keyExpression)))
		if order.text(keyType) == "DESCENDING" {
			words = append(words, "DESC")
		}
	}
	signature := cmp.Or(synonyms[name], name) + "(" + strings.Join(words, " ") + ")"
	return cmp.Or(synonyms[signature], signature)
}
