package tree

import "strings"

// AggregateFunctions are DuckDB's aggregates. TestFunctionsAreClassified compares them and Opaque with its catalog.
var AggregateFunctions = SetOf(`any_value approx_count_distinct approx_quantile approx_top_k arbitrary arg_max
	arg_max_null arg_max_nulls_last arg_min arg_min_null arg_min_nulls_last argmax argmin array_agg avg bit_and bit_or
	bit_xor bitstring_agg bool_and bool_or corr count count_if count_star countif covar_pop covar_samp cume_dist
	dense_rank entropy favg fill first first_value fsum group_concat histogram histogram_exact kahan_sum kurtosis
	kurtosis_pop lag last last_value lead list listagg mad max max_by mean median min min_by mode nth_value ntile
	percent_rank product quantile quantile_cont quantile_disc rank rank_dense regr_avgx regr_avgy regr_count
	regr_intercept regr_r2 regr_slope regr_sxx regr_sxy regr_syy reservoir_quantile row_number sem skewness stddev
	stddev_pop stddev_samp string_agg sum sum_no_overflow sumkahan var_pop var_samp variance
	combine_aggr decimal_average lttb variant_group_object compensated_avg compensated_merge compensated_sum`)

// Opaque are the functions that are volatile, and the macros that hide such a function or an aggregate.
var Opaque = SetOf(`current_connection_id current_query current_query_id current_transaction_id currval error
	gen_random_uuid geomean geometric_mean json_group_array json_group_object json_group_structure nextval pg_sleep
	random setseed sleep_ms stats uuid uuidv4 uuidv7 wavg weighted_avg write_log
	assert_true setval variant_group_array vector_type`)

// Synonyms maps other names of aggregates to the usual one.
var Synonyms = map[string]string{
	"mean": "avg", "favg": "avg", "fsum": "sum", "kahan_sum": "sum", "sumkahan": "sum",
	"argmin": "arg_min", "min_by": "arg_min", "argmax": "arg_max", "max_by": "arg_max",
}

// AtTimeZone is the function to which DuckDB parses AT TIME ZONE. Its first argument is the zone.
const AtTimeZone = "timezone"

// IsAtTimeZone reports whether n calls AtTimeZone.
func IsAtTimeZone(n *Node) bool { return strings.EqualFold(n.FunctionName(), AtTimeZone) }

// IsPlainCall reports whether a call is not of the form column.function(), which hides an argument.
func IsPlainCall(n *Node) bool {
	call := bodyOf[Call](n)
	return call == nil || (call.Catalog == "" && (call.Schema == "" || call.Schema == "main"))
}

// IsSeries reports whether n calls generate_series.
func IsSeries(n *Node) bool { return n.FunctionName() == "generate_series" }

// BaseName returns the name of a called function, without the overload of PostgreSQL's dialect.
func BaseName(call *Node) string {
	name, _, _ := strings.Cut(strings.ToLower(call.FunctionName()), "(")
	return name
}

// Operation returns the name that an expression has in signatures, and its operands.
func Operation(n *Node) (name string, operands []*Node) {
	switch {
	case !n.IsExpression():
		return "", nil
	case n.Kind() == KindCast && IntegerTypes[n.TypeID()]:
		return "::int", []*Node{n.Operand()}
	case n.Text() != "":
		return "literal", []*Node{n}
	case !IsPlainCall(n):
		return "", nil
	case n.FunctionName() == "quantile_cont": // WITHIN GROUP
		for _, order := range n.ArgOrders() {
			operands = append(operands, As[Order](order).Key)
		}
	}
	return strings.ToLower(n.FunctionName()), append(operands, n.Args()...)
}
