// The types that the JSDoc comments of several modules share. Times are in milliseconds since 1970.

/** One query with the settings of its chart, as query.js reads them from the URL. */
interface Query {
  mode: "form" | "promql" | "sql";
  metric: string;
  agg: string;
  by: string;
  /** For a time-weighted function, as in /aggregate. */
  hold: string;
  /** For share: the condition of the samples whose share it is. */
  part: string;
  /** For count_distinct: the tags whose values are counted. */
  of: string;
  /** For a total: 1d, 1w, 1mo or 1y makes it a running total, which starts over with each such period. */
  period: string;
  /** "avg" if series_each and series_avg average events. Without it they take the last, as for a gauge. */
  events: string;
  filters: string[];
  promql: string;
  sql: string;
  /** The values of $1, $2 and so on in sql, as a JSON array. */
  parameters: string;
  /** The names of the dashboard's variables, while a panel is edited. No URL has them. */
  variables?: string[];
  unit: string;
  /** How a stat reduces a range query; see reduce.js. */
  reduce: string;
  /** The minimum step of an imported panel. */
  step: string;
  /** The scrape interval that an imported panel assumes. */
  scrape: string;
  /** The variables whose All the expression has as a fixed list; see allvalues.js. */
  listed: string;
  /** "1" scales a stack to 100 %, and gives a ranking the shares of its total. */
  shares: string;
  decimals: string;
  /** A template for the names of its series. */
  legend: string;
  /** Its own thresholds, in a stat or table of several queries. */
  levels: string;
  /** As mappings.js reads them. */
  mappings: string;
  /** "1" draws the query below the axis. */
  mirror: string;
  /** "1" keeps the query out of a stack. */
  unstacked: string;
  /** Of a stat: "gauge", "ranking" or "". */
  bar: string;
  /** What a stat shows: "name", "both", or "" for the value. */
  text: string;
  span: string;
  /** Whether somebody has chosen the span. */
  hasSpan: boolean;
  from: string;
  to: string;
  window: string;
  top: string;
  view: string;
  zone: string;
  axis: string;
  min: string;
  max: string;
  /** "bars", or "" for lines. */
  style: string;
  /** "1" if the series are stacked. */
  stack: string;
  /** As thresholds.js reads them. */
  thresholds: string;
  /** The columns of the legend; see figures.js. */
  figures: string;
  /** How long before the time range the period to compare with is, or "period"; see comparison.js. */
  compare: string;
  /** Of the samples, for the span "all". The copies of a chart share this object, and no URL has it. */
  extent: Partial<TimeRange>;
  /** Set by a dashboard that has resolved a relative start into from. */
  relative?: boolean;
  /** Likewise, the length of the period that a start such as now/w has named. */
  rounding?: { months?: number, span?: number };
  /** Up to when a resolved range has passed. */
  resolvedAt?: number;
  /** The window that it must share with other queries of its chart. */
  commonWindow?: string;
  /** Unknown, except in the result of withSpacing. No URL has it. */
  spacing: Spacing;
  /** Likewise for the fields of the form, from which the other languages are translated. */
  formSpacing: Spacing;
}

/** How far apart the distinct times of a query's samples are. */
interface Spacing {
  /** 0 if unknown. */
  interval: number;
  /** After this time the next sample of the slowest series is overdue. */
  gapMax: number;
  /** Samples come on a schedule. */
  regular: boolean;
  /** Their times deviate from that schedule. */
  jitter: boolean;
  /** Their values do not look like those of a counter. */
  notCounter: boolean;
  /** Equal timestamps are usual in a series. */
  events: boolean;
  /** There are several series and none has a second sample, as with a tag for each event. */
  single?: boolean;
  /** The form may select delta series. Measured only for min and max. */
  deltas?: boolean;
  /** The samples are native histograms. */
  histogram?: boolean;
  /** Why the other fields are unknown or out of date. */
  failure?: Error;
}

/** A time range that includes both ends. */
interface TimeRange {
  from: number;
  to: number;
}

/** A series in the result of a range query. Its times are in seconds. */
interface RangeSeries {
  metric: Record<string, string>;
  values?: [number, string][];
}

/** A value of a stat or table. */
interface InstantRow {
  name: string;
  /** A number, a string or a native histogram. */
  value: unknown;
  unit: string;
  decimals?: number;
  /** What a mapping shows instead of the value. */
  text?: string;
  level?: string;
  /** The index of its query. */
  query?: number;
  /** The sum of the series of that query which have no row; NaN if that is unknown, or if they do not add up. */
  unlisted?: number;
  /** The time of the value, if its series has ended. */
  asOf?: number;
  /** The value of the period that a stat is compared with, or null. */
  earlier?: { label: string, value: unknown, text?: string };
}

/** A row of an SQL result. */
type Row = Record<string, unknown>;

/** A panel, as /dashboards has it. */
interface SavedChart {
  title: string;
  questions: string;
  description?: string;
  repeat?: string;
  row?: string;
  row_collapsed?: boolean;
  row_repeat?: string;
}

/** A variable, as /dashboards has it. Only imported ones have a kind. */
interface Variable {
  name: string;
  label: string;
  match: string;
  kind?: "label_values" | "query_result" | "series" | "list" | "text";
  title?: string;
  regex?: string;
  sort?: string;
  values?: string[];
  texts?: string[];
  default?: string[];
  multiple?: boolean;
  has_all?: boolean;
  all_value?: string;
  hidden?: boolean;
  auto_steps?: number;
  auto_min?: string;
}

/** The chosen values of a variable. An empty list stands for all that match a pattern. */
interface Values extends Array<string> {
  /** For regular expressions; by default it matches exactly the values, or any. */
  pattern?: string;
  /** For titles and legends. */
  text?: string;
  /** For each repetition of a panel or row. */
  each?: Values[];
  /** Set if these are all the values that the query of this variable finds today. */
  allOf?: Variable;
  /** Why the values are unknown. */
  failure?: Error;
}

/** By the name of the variable. */
type Chosen = Map<string, Values>;

/** A moment that charts mark, such as a deploy. */
interface Marker {
  time: number;
  text: string;
}
