package config

import (
	"fmt"
	"slices"
	"strconv"

	"github.com/raftmetrics/raftmetrics/adapters/admit"
	"github.com/raftmetrics/raftmetrics/adapters/cli"
	"github.com/raftmetrics/raftmetrics/adapters/format/grafana"
	"github.com/raftmetrics/raftmetrics/adapters/format/native"
	"github.com/raftmetrics/raftmetrics/adapters/format/otlp"
	"github.com/raftmetrics/raftmetrics/adapters/format/payload"
	"github.com/raftmetrics/raftmetrics/adapters/format/remoteread"
	"github.com/raftmetrics/raftmetrics/adapters/format/remotewrite"
	"github.com/raftmetrics/raftmetrics/adapters/format/rulegroups"
	"github.com/raftmetrics/raftmetrics/adapters/format/sqlrows"
	"github.com/raftmetrics/raftmetrics/adapters/format/yamllimit"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/admission"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/alertmanager"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/data"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/response"
	"github.com/raftmetrics/raftmetrics/adapters/parquet"
	"github.com/raftmetrics/raftmetrics/adapters/promql"
	"github.com/raftmetrics/raftmetrics/adapters/sql/process"
	"github.com/raftmetrics/raftmetrics/adapters/sql/spool"
	"github.com/raftmetrics/raftmetrics/adapters/sql/wire"
	"github.com/raftmetrics/raftmetrics/application/apply"
	"github.com/raftmetrics/raftmetrics/application/command"
	"github.com/raftmetrics/raftmetrics/application/deletion"
	"github.com/raftmetrics/raftmetrics/application/ingest"
	"github.com/raftmetrics/raftmetrics/application/ingest/bulk"
	"github.com/raftmetrics/raftmetrics/application/query"
	"github.com/raftmetrics/raftmetrics/application/query/analysis"
	"github.com/raftmetrics/raftmetrics/application/routing"
	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	alerting "github.com/raftmetrics/raftmetrics/domain/alerting/routing"
	"github.com/raftmetrics/raftmetrics/domain/alerting/silence"
	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/domain/query/statement"
	"github.com/raftmetrics/raftmetrics/domain/sender"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// limit is a fixed limit on requests, with the error of a request that exceeds it.
type limit struct {
	what  string
	value any
	fault *fault.Error
}

// errArgument is the error of a field that is too long or occurs too often.
var errArgument = fault.Field("field", "is over its limit", "less")

// writeLimits are the limits on writes.
var writeLimits = []limit{
	{"a body, as sent and decompressed", ByteSize(admission.BodyBytesMax), admission.ErrBodyTooLarge},
	{"a body of Prometheus or OpenTelemetry", ByteSize(admission.AgentBodyBytesMax), admission.ErrAgentBodyTooLarge},
	{"bytes of a native histogram or an exemplar, as remote write encodes it", payload.BytesMax, payload.ErrTooLarge},
	{"samples of one write", metric.BatchSamplesMax, metric.ErrTooManySamples},
	{"metric names and tags of one write", ByteSize(ingest.KeyBytesMax), ingest.ErrTooLarge},
	{"symbols of a remote write", remotewrite.SymbolsMax, remotewrite.ErrTooManySymbols},
	{"data points and attributes of a resource in a body of OTLP", otlp.PartsMax, otlp.ErrTooManyParts},
	{"bucket counts and bounds of a resource in a body of OTLP", otlp.NumbersMax, otlp.ErrTooManyParts},
	{"data points in a body of OTLP", otlp.PointsMax, otlp.ErrTooManyParts},
	{"labels of all samples in a body of OTLP", ByteSize(otlp.LabelBytesMax), otlp.ErrTooManyLabels},
	{"buckets of a histogram in OTLP", otlp.BucketsMax, otlp.ErrTooManyBuckets},
	{"separated senders without a selector, or with one selector", sender.EntriesMax, inbound.ErrSeparationsFull},
	{"separated senders of all selectors", sender.EntriesWithSelectorsMax, inbound.ErrSeparationsFull},
	{"a metric name, bytes", metric.NameBytesMax, errArgument},
	{"tags of a series", metric.TagsMax, errArgument},
	{"bytes of an event ID", metric.EventIDBytesMax, errArgument},
	{"a tag key, bytes", metric.TagKeyBytesMax, errArgument},
	{"a metric name and its tags together", ByteSize(metric.SeriesKeyBytesMax), errArgument},
	{"an Idempotency-Key, bytes", inbound.IdempotencyKeyBytesMax, errArgument},
	{"Idempotency-Keys of a shard in an hour", apply.KeysMaxDefault, command.KeysFull.Fault()},
	{"rule files and other config objects of the cluster, compressed", ByteSize(
		cluster.ConfigObjectsBytesMax,
	), cluster.ErrConfigObjectsFull},
	{"number of config objects", cluster.ConfigObjectsMax, cluster.ErrConfigObjectsFull},
	{"a config object, compressed", ByteSize(cluster.ConfigObjectBytesMax), errDocument},
	{"a rule file, uncompressed", ByteSize(rulegroups.FileBytesMax), rulegroups.ErrTooLarge},
	{"rules and groups of a rule file", rulegroups.RulesMax, errRules},
	{"keys, list items, commas and brackets of a YAML file", yamllimit.IndicatorsMax, errRules},
	{"values of a YAML file with its aliases expanded", yamllimit.ValuesMax, errRules},
	{"alerts posted to /api/v2/alerts that fire at once", routing.PostedAlertsMax, routing.ErrTooManyAlerts},
	{"alerts in one request to /api/v2/alerts", alertmanager.PostedMax, alertmanager.ErrTooManyPosted},
	{"labels and annotations of a posted alert", ByteSize(alerting.AlertBytesMax), errArgument},
	{"matchers of a silence", silence.MatchersMax, errArgument},
	{"a matcher of a silence", ByteSize(silence.MatcherBytesMax), errArgument},
	{"the author or comment of a silence", ByteSize(silence.TextBytesMax), errArgument},
	{"the file of a dashboard", ByteSize(grafana.FileBytesMax), grafana.ErrTooLarge},
	{"levels of nesting in a dashboard's file", grafana.DepthMax, grafana.ErrTooDeep},
	{"values of the variables in a dashboard's file", ByteSize(grafana.VariablesBytesMax), grafana.ErrVariablesTooLong},
	{"charts of a dashboard", inbound.DashboardChartsMax, errArgument},
	{"a chart's title, bytes", inbound.ChartTitleBytesMax, errArgument},
	{"a chart's description, bytes", inbound.ChartDescriptionBytesMax, errArgument},
	{"a chart's queries, bytes", inbound.ChartQueriesBytesMax, errArgument},
	{"tokens that a dashboard is shared with", inbound.DashboardSharesMax, errArgument},
	{"the selector of a dashboard's markers, bytes", inbound.DashboardMarkersBytesMax, errArgument},
	{"variables of a dashboard", inbound.DashboardVariablesMax, errArgument},
	{"a variable's name, bytes", inbound.VariableNameBytesMax, errArgument},
	{"a variable's label, bytes", inbound.VariableLabelBytesMax, errArgument},
	{"a variable's selector, bytes", inbound.VariableMatchBytesMax, errArgument},
	{"retention rules", metric.RetentionRulesMax, errArgument},
	{"a retention rule's pattern, bytes", metric.RetentionPatternBytesMax, errArgument},
	{"active series of a shard, " +
		"unless SERIES_PER_SHARD_MAX is set", metric.SeriesPerShardMax, command.SeriesLimit.Fault()},
	{"time for a body to arrive", admission.ReadTimeoutMax, admission.ErrReadTimeout},
	{"time for a write after its body has arrived", admission.RecordTimeoutMax, ingest.ErrTimeout},
	{"further time for each 10,000 samples of a write", inbound.TransferTime(10_000), ingest.ErrTimeout},
	{"wait of a large write for earlier large writes", inbound.LargeWriteWaitMax, bulk.ErrOverloaded},
	{"selectors of a deletion", inbound.DeletionSelectorsMax, errArgument},
	{"metrics that a selector of a deletion matches", metric.ListingMax, deletion.ErrTooManyMetrics},
	{"deletions that the archive's files do not reflect yet", ByteSize(archive.DeletionsBytesMax), archive.ErrBacklog},
	{"pins that wait for the archive's store, plus the days that they name", archive.OwedMax, archive.ErrOwed},
	{"days in the archive", archive.DaysMax, archive.ErrFull},
	{"writes in flight on a node", ingest.WritesMaxDefault, ingest.ErrTooManyWrites},
	{"request bodies in memory on a node", ByteSize(httpapi.BodyBytesInFlightMaxDefault), admission.ErrTooManyBytes},
}

// queryLimits are the limits on queries.
var queryLimits = []limit{
	{"windows of a group", aggregate.WindowsMax, aggregate.ErrTooManyWindows},
	{"steps of a PromQL range query", promql.StepsMax, promql.ErrTooManySteps},
	{"groups x windows of a result", aggregate.CellsMax, aggregate.ErrTooManyCells},
	{"values held in one round of a quantile search", aggregate.HeldMax, aggregate.ErrTooManyHeld},
	{"samples read one by one on a node", aggregate.SamplesMax, aggregate.ErrTooManySamples},
	{"samples in a response of /samples", rawdata.SamplesMax, rawdata.ErrTooMany},
	{"samples without IDs of a millisecond in a native export", metric.BatchSamplesMax, native.ErrTooManyTies},
	{"archived series outside the range of a listing", parquet.OutsideSeriesMax, parquet.ErrTooManyOutside},
	{"metrics that a PromQL selector matches", metric.ListingMax, promql.ErrTooManyMetrics},
	{"selectors of a query for exemplars", rawdata.SelectorsMax, rawdata.ErrTooManySelectors},
	{"a remote read request, as sent and decompressed", ByteSize(remoteread.RequestBytesMax), remoteread.ErrTooLarge},
	{"queries of a remote read request", remoteread.QueriesMax, remoteread.ErrTooManyQueries},
	{"a remote read response that is not streamed, uncompressed", ByteSize(
		remoteread.SamplesBytesMax,
	), remoteread.ErrTooManySamples},
	{"a PromQL query, also in a rule or in SQL", ByteSize(promql.QueryBytesMax), promql.ErrQueryTooLong},
	{"operators, functions and brackets of a PromQL query", promql.OperatorsMax, promql.ErrTooManyOperators},
	{"a statement in SQL", ByteSize(statement.TextBytesMax), errArgument},
	{"parameters of a statement", statement.ParametersMax, errArgument},
	{"all parameter values of a statement", ByteSize(statement.ParameterBytesMax), errArgument},
	{"a statement with its parameters in JSON", ByteSize(data.SQLBodyBytesMax), errArgument},
	{"a row of a result over the PostgreSQL protocol", ByteSize(sqlrows.RowBytesMax), sqlrows.ErrRowTooLarge},
	{"arguments of a call of aggregate(), as a query string", ByteSize(wire.QueryBytesMax), wire.ErrQueryTooLong},
	{"values that WHERE compares the tags of a table with", ByteSize(wire.FieldsBytesMax), wire.ErrFieldsTooLong},
	{"tables of a statement", statement.TablesMax, errArgument},
	{"tags of a metric in SQL, or in an export as CSV or Parquet", statement.TagsMax, statement.ErrTooWide},
	{"statements that run at once on a node; further ones wait", analysis.RunningMax, analysis.ErrTimeout},
	{
		"memory of a statement, more while others leave it: an eighth of all, at most",
		ByteSize(statementMemoryMax), statement.ErrTooLarge,
	},
	{
		"unread result of a statement: 1/64 of all, at most",
		ByteSize(resultsMemoryMax / spool.ResultDivisor), spool.ErrSlowClient,
	},
	{"memory of the processes of all statements: three eighths of all, at most", ByteSize(
		process.ResidentFactor * statementMemoryMax,
	), statement.ErrTooLarge},
	{"states of all patterns of a PromQL query, beyond one for each byte", promql.StatesMax, promql.ErrTooManyStates},
	{"metrics of a query", data.MetricsMax, errArgument},
	{"functions of a query", aggregate.AggregationsMax, errArgument},
	{"tag conditions of a query", metric.MatchersMax, errArgument},
	{"operators in the patterns of a query; a Unicode class counts as many", metric.PatternOperatorsMax, errArgument},
	{"all patterns of a query's tag conditions", ByteSize(metric.AllPatternsBytesMax), errArgument},
	{"values of a condition", metric.MatcherValuesMax, errArgument},
	{"a condition's pattern, bytes", metric.PatternBytesMax, errArgument},
	{"a condition's pattern, states besides lists of values", metric.PatternStatesMax, errArgument},
	{"items of a listing in the native API", metric.ListingMax, errArgument},
	{"time for a query (QUERY_TIMEOUT)", httpapi.QueryTimeoutDefault, query.ErrTimeout},
	{"memory that a query holds at once (QUERY_MEMORY_LIMIT): an eighth of all, at most", ByteSize(
		queryMemoryMax,
	), query.ErrTableTooLarge},
	{"memory that all clients' queries on a node hold at once", ByteSize(queryMemoryMax), query.ErrMemoryInUse},
	{
		"estimated memory for the patterns of a request or statement: a third of all, at least",
		ByteSize(readWeightMin), admit.ErrTooHeavy,
	},
	{"reads that wait for memory for patterns on a node", admit.ParkedMax, admit.ErrBusy},
	{"queries in flight on a node", query.InFlightMax, query.ErrTooManyQueries},
	{"requests in flight on a node", httpapi.RequestsInFlightMaxDefault, admission.ErrTooManyRequests},
	{"client connections to a node, fewer with a low limit of open files; " +
		"idle ones are closed first", httpapi.ConnectionsMaxDefault, admission.ErrTooManyConnections},
}

// Limits returns every limit, for --help.
func Limits() (list []cli.Limit) {
	for _, l := range slices.Concat(writeLimits, queryLimits) {
		list = append(list, cli.Limit{
			Name: l.what, Max: fmt.Sprint(l.value),
			Error: strconv.Itoa(response.StatusOf(l.fault)) + " " + l.fault.Code(),
		})
	}
	return list
}

// errRules has the kind and code of the error for an invalid rule file.
var errRules = fault.New(fault.Invalid, "invalid_rules", "")

// errDocument has the kind and code of the error for a config object that is too large.
var errDocument = fault.New(fault.Invalid, "document_too_large", "")
