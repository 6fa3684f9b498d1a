openapi: 3.0.3
info:
  title: RaftMetrics
  version: "1"
  description: >-
    A distributed time series store. Every node serves every request. docs/api.md explains the parameters with
    examples; this file lists all paths, and tests validate the server's responses against it. Later releases may add
    fields to any response, so clients must ignore those that they do not know.
  license: {name: See the repository}
servers:
  - url: http://localhost:{port}
    description: A node
    variables:
      port: {default: "8080", enum: ["8080", "8081", "8082"], description: "The control node on 8080, the workers on 8081 and 8082"}
security:
  - token: []
tags:
  - {name: Samples, description: Write and query samples}
  - {name: Series, description: "List series, metrics and tags"}
  - {name: Influx, description: For InfluxDB clients}
  - {name: Prometheus, description: For Grafana and other PromQL clients}
  - {name: Rules, description: Recording and alerting rules}
  - {name: Dashboards, description: The console's dashboards}
  - {name: Alerts, description: Alert notifications}
  - {name: Alertmanager, description: For amtool and other clients that manage silences}
  - {name: Cluster, description: Nodes and their shards}
  - {name: Health, description: For load balancers and monitoring}

paths:
  /metrics:
    post:
      operationId: writeSamples
      tags: [Samples]
      summary: Store samples
      description: One sample, a JSON array, or one object per line. If a sample is invalid, none is stored. After a 5xx status, a timeout or a lost connection, a batch may be partly stored. Send it with an Idempotency-Key, and retry with the same key and the same bytes.
      parameters:
        - {name: Idempotency-Key, in: header, schema: {type: string, maxLength: 255}, description: A retry with the same key and body is applied once}
        - {name: replace, in: query, schema: {type: boolean, default: false}, description: "A sample with an id replaces that event; the others replace all samples without one at their series and timestamp"}
        - $ref: "#/components/parameters/timeout"
      requestBody:
        required: true
        content:
          application/json:
            schema: {oneOf: [{$ref: "#/components/schemas/NewSample"}, {type: array, items: {$ref: "#/components/schemas/NewSample"}}]}
            example: {metric_name: cpu_usage, value: 75.5, tags: {host: web-1}}
          application/x-ndjson: {schema: {type: string}}
      responses:
        "201":
          description: Durable on a quorum of replicas
          content:
            application/json:
              schema: {oneOf: [{$ref: "#/components/schemas/Sample"}, {$ref: "#/components/schemas/Stored"}]}
        default: {$ref: "#/components/responses/Error"}
    get:
      operationId: getNodeMetrics
      tags: [Health]
      security: &readers [{token: []}, {basic: []}]
      summary: The node's own metrics in the Prometheus exposition format
      responses:
        "200": {$ref: "#/components/responses/Text"}
        default: {$ref: "#/components/responses/Error"}
  /metrics/{name}:
    parameters:
      - {name: name, in: path, required: true, schema: {type: string}, example: cpu_usage, description: The metric name}
    get:
      operationId: getLatestSample
      tags: [Samples]
      security: *readers
      summary: The latest sample of a metric
      parameters:
        - $ref: "#/components/parameters/tags"
        - $ref: "#/components/parameters/level"
        - $ref: "#/components/parameters/freshness"
        - $ref: "#/components/parameters/timeout"
      responses:
        "200":
          description: The sample, with its tags
          content: {application/json: {schema: {$ref: "#/components/schemas/Sample"}}}
        default: {$ref: "#/components/responses/Error"}
    delete:
      operationId: deleteSamples
      tags: [Samples]
      summary: Delete a metric, some of its series, or a time range of them
      parameters:
        - $ref: "#/components/parameters/from"
        - $ref: "#/components/parameters/to"
        - $ref: "#/components/parameters/tags"
        - {name: id, in: query, schema: {type: string}, description: Only the event with this ID; needs from and to}
        - &dryRun {name: dry_run, in: query, schema: {type: string, enum: ["true", "false"]}, description: With true it deletes nothing and returns what it would delete}
        - $ref: "#/components/parameters/timeout"
      responses:
        "200":
          description: The result of a dry run
          content: {application/json: {schema: {$ref: "#/components/schemas/DeletionPreview"}}}
        "204": {description: Deleted for all reads; the header X-RaftMetrics-Deleted has the number of deleted samples if every shard knows it}
        default: {$ref: "#/components/responses/Error"}
  /aggregate:
    get:
      operationId: aggregateSamples
      tags: [Samples]
      security: *readers
      summary: Averages, quantiles, rates and more
      parameters:
        - {name: metric, in: query, required: true, schema: {type: array, maxItems: 20, items: {type: string}}, example: [cpu_usage]}
        - $ref: "#/components/parameters/from"
        - $ref: "#/components/parameters/to"
        - name: agg
          in: query
          schema: {type: string, default: "avg,min,max,count"}
          description: Comma-separated list of AGGREGATIONS, p50 and other quantiles
        - {name: window, in: query, schema: {type: string}, example: 1h, description: "One result per window: 30s, 5m, 1h, 1d, 1w, 1mo, 1y"}
        - {name: window_offset, in: query, schema: {type: string}, description: "Starts each window later, or earlier if negative: 6h for days from 06:00, 14d for months from the 15th, 3mo for years from April"}
        - {name: timezone, in: query, schema: {type: string, default: UTC}, example: Europe/Rome, description: "The time zone of day, week, month and year windows, and of times without an offset"}
        - {name: fill, in: query, schema: {type: string, enum: ["null", "0", previous]}, description: "The value of empty windows. Without to, they end with the last sample, or reach now if from is relative"}
        - {name: hold, in: query, schema: {type: string}, description: "How long a value holds, such as 15m or forever. Required for time_avg, integral and duration. With fill=previous it bounds the age of what is repeated, and is required if groups have no sample in the range"}
        - {name: where, in: query, explode: true, schema: {type: array, items: {type: string}}, description: "Conditions on the value or on tags, such as value>90 or status=~5.., which must all hold. For share, they select the part"}
        - {name: of, in: query, schema: {type: string}, description: "For count_distinct, the comma-separated tags whose values are counted"}
        - {name: group_by, in: query, schema: {type: string}, description: Comma-separated list of tags}
        - {name: top, in: query, schema: {type: integer, minimum: 1, maximum: 1000000}, description: Return the groups with the highest value of the first aggregation}
        - {name: bottom, in: query, schema: {type: integer, minimum: 1, maximum: 1000000}, description: Return the groups with the lowest value of the first aggregation}
        - {name: limit, in: query, schema: {type: integer, minimum: 1, maximum: 1000000}, description: The maximum number of groups}
        - $ref: "#/components/parameters/tags"
        - $ref: "#/components/parameters/level"
        - $ref: "#/components/parameters/freshness"
        - $ref: "#/components/parameters/timeout"
      responses:
        "200":
          description: One result, or one for each metric in request order
          content:
            application/json:
              schema:
                oneOf:
                  - $ref: "#/components/schemas/Aggregate"
                  - type: object
                    required: [results]
                    properties: {results: {type: array, items: {$ref: "#/components/schemas/Aggregate"}}}
        default: {$ref: "#/components/responses/Error"}
  /samples:
    get:
      operationId: exportSamples
      tags: [Samples]
      security: *readers
      summary: Raw samples, series by series
      parameters:
        - {name: metric, in: query, required: true, schema: {type: string}, example: cpu_usage}
        - $ref: "#/components/parameters/from"
        - $ref: "#/components/parameters/to"
        - {name: format, in: query, schema: {type: string, enum: [ndjson, csv, parquet, native], default: ndjson}, description: native needs limit}
        - {name: limit, in: query, schema: {type: integer, minimum: 1, maximum: 10000000}, description: The page size in samples; by default all samples are returned}
        - {name: ids, in: query, schema: {type: boolean}, description: CSV and Parquet get the column __id__ even if no sample has an event ID}
        - {name: cursor, in: query, schema: {type: string}, description: "With limit: X-RaftMetrics-Next of the previous page, or empty for the first page"}
        - $ref: "#/components/parameters/tags"
        - $ref: "#/components/parameters/level"
        - $ref: "#/components/parameters/freshness"
        - $ref: "#/components/parameters/timeout"
      responses:
        "200":
          description: NDJSON that POST /metrics accepts, CSV, Parquet, or the native format of POST /samples
          headers:
            X-RaftMetrics-Next: {schema: {type: string}, description: The cursor of the next page; absent on the last page}
            X-RaftMetrics-IDs: {schema: {type: string}, description: Present if a table has the column __id__}
            X-RaftMetrics-Omitted: {schema: {type: string}, description: The kinds of data that the format cannot hold}
          content:
            application/x-ndjson: {schema: {type: string}}
            text/csv: {schema: {type: string}}
            application/vnd.apache.parquet: {schema: {type: string, format: binary}}
            application/vnd.raftmetrics.samples: {schema: {type: string, format: binary}}
        # With a default, generated clients decode NDJSON as an error, since its content type contains "json".
        4XX: {$ref: "#/components/responses/Error"}
        5XX: {$ref: "#/components/responses/Error"}
    post:
      operationId: importSamples
      tags: [Samples]
      summary: Store the missing samples of a native export
      parameters:
        - {name: dry_run, in: query, schema: {type: boolean}, description: Only compare}
        - $ref: "#/components/parameters/timeout"
      requestBody:
        required: true
        description: Up to 100,000 values of one metric
        content:
          application/vnd.raftmetrics.samples: {schema: {type: string, format: binary}}
      responses:
        "200": {$ref: "#/components/responses/Imported"}
        default: {$ref: "#/components/responses/Error"}

  /import:
    post:
      operationId: importBatch
      tags: [Samples]
      summary: Merge one batch of an import with the stored samples
      parameters:
        - name: mode
          in: query
          required: true
          example: union
          schema: {type: string, enum: [union, replace, append, restore, history]}
          description: restore needs the scope admin, and append takes an Idempotency-Key
        - {name: points, in: query, schema: {type: boolean}, description: The rows are line protocol}
        - {name: copies, in: query, schema: {type: integer}, description: How many occurrence numbers precede the file}
        - {name: dry_run, in: query, schema: {type: boolean}, description: Only compare; needs the scope read}
        - $ref: "#/components/parameters/timeout"
      requestBody:
        required: true
        description: Up to 100,000 values, in one record for each series; for history, a remote write 1.0 request
        content:
          application/vnd.raftmetrics.samples: {schema: {type: string, format: binary}}
          application/x-protobuf: {schema: {type: string, format: binary}}
      responses:
        "200": {$ref: "#/components/responses/Imported"}
        default: {$ref: "#/components/responses/Error"}

  /sql:
    get:
      operationId: getSQL
      tags: [Samples]
      security: *readers
      summary: Run a SELECT statement from a URL
      description: For tools that take only a URL. The statement is the same as for POST.
      parameters:
        - {name: q, in: query, required: true, schema: {type: string, maxLength: 65536}, example: SHOW TABLES}
        - &sqlParam {name: param, in: query, schema: {type: array, items: {type: string}}, description: "The values of $1, $2 and so on, as strings. A URL has at most 64 parameters; send more in JSON"}
        - {name: format, in: query, schema: {type: string, enum: [json, csv, parquet, arrow], default: csv}}
        - $ref: "#/components/parameters/level"
        - $ref: "#/components/parameters/freshness"
        - $ref: "#/components/parameters/timeout"
      responses: &sqlResult
        "200":
          description: A JSON object for each row, or a file
          headers:
            X-RaftMetrics-Warning: {description: Why the result may not be what the statement means; may be repeated, schema: {type: string}}
          content:
            application/json: {schema: {type: array, items: {type: object}}}
            text/csv: {schema: {type: string}}
            application/vnd.apache.parquet: {schema: {type: string, format: binary}}
            application/vnd.apache.arrow.stream: {schema: {type: string, format: binary}}
        default: {$ref: "#/components/responses/Error"}
    post:
      operationId: runSQL
      tags: [Samples]
      security: *readers
      summary: Run a SELECT statement over metrics as tables
      description: The body is one read-only statement. Each metric is a table with the columns time and value, and one for each tag; so is promql(query, from, to, step). aggregate(metric, agg := 'rate', every := '5m') is the result of /aggregate as a table. SHOW TABLES, DESCRIBE, SUMMARIZE and EXPLAIN are also supported.
      parameters:
        - {name: format, in: query, schema: {type: string, enum: [json, csv, parquet, arrow], default: json}}
        - *sqlParam
        - $ref: "#/components/parameters/level"
        - $ref: "#/components/parameters/freshness"
        - $ref: "#/components/parameters/timeout"
      requestBody:
        required: true
        content:
          text/plain:
            schema: {type: string, maxLength: 65536}
            example: SELECT host, avg(value) AS mean FROM cpu_usage WHERE time > now() - INTERVAL 1 HOUR GROUP BY host
          application/sql: {schema: {type: string, maxLength: 65536}}
          application/json:
            schema:
              type: object
              required: [statement]
              properties:
                statement: {type: string, maxLength: 65536}
                parameters: {type: array, items: {nullable: true}, description: "The values of $1, $2 and so on: strings, numbers, booleans, null, or arrays of those"}
      responses: *sqlResult

  /series:
    get:
      operationId: listSeries
      tags: [Series]
      security: *readers
      summary: List series, metrics, tag keys or tag values
      parameters:
        - {name: list, in: query, schema: {type: string, enum: [series, metrics, tag_keys, tag_values], default: series}}
        - {name: metric, in: query, schema: {type: string}}
        - {name: key, in: query, schema: {type: string}, description: "The tag, with list=tag_values"}
        - $ref: "#/components/parameters/from"
        - {name: limit, in: query, schema: {type: integer, minimum: 1, maximum: 100000, default: 1000}}
        - $ref: "#/components/parameters/tags"
        - $ref: "#/components/parameters/level"
        - $ref: "#/components/parameters/freshness"
        - $ref: "#/components/parameters/timeout"
      responses:
        "200":
          description: The sorted items
          content:
            application/json:
              schema:
                type: object
                required: [truncated]
                properties:
                  series:
                    type: array
                    items:
                      type: object
                      required: [metric_name, tags]
                      properties: {metric_name: {type: string}, tags: {$ref: "#/components/schemas/Tags"}}
                  metrics: {$ref: "#/components/schemas/Names"}
                  tag_keys: {$ref: "#/components/schemas/Names"}
                  tag_values: {$ref: "#/components/schemas/Names"}
                  truncated: {type: boolean, description: More items exist than the limit allows}
        default: {$ref: "#/components/responses/Error"}
  /series/top:
    get:
      operationId: getCardinality
      tags: [Series]
      security: *readers
      summary: The metrics and tags with the highest cardinality
      parameters:
        - {name: by, in: query, schema: {type: string, enum: [metric, tag, value], default: metric}}
        - {name: metric, in: query, description: Count only its series, schema: {type: string}}
        - {name: key, in: query, description: The tag whose values by=value ranks, schema: {type: string}}
        - {name: ended, in: query, description: "With by=tag and metric, count ended series too", schema: {type: boolean}}
        - {name: limit, in: query, schema: {type: integer, minimum: 1, default: 20}}
      responses:
        "200":
          description: In descending order
          content:
            application/json:
              schema:
                type: object
                required: [truncated]
                properties:
                  metrics:
                    type: array
                    items:
                      type: object
                      required: [metric_name, series]
                      properties: {metric_name: {type: string}, series: {type: integer}}
                  tags:
                    type: array
                    items:
                      type: object
                      required: [tag, values, exact]
                      properties:
                        tag: {type: string}
                        values: {type: integer, description: Distinct values in all shards}
                        exact: {type: boolean, description: "If false, values is a lower bound"}
                        values_per_shard: {type: integer, description: The most in one shard; absent with metric}
                  values:
                    type: array
                    items:
                      type: object
                      required: [value, series]
                      properties: {value: {type: string}, series: {type: integer}}
                  exact: {type: boolean, description: "If false, the numbers of series are lower bounds"}
                  truncated: {type: boolean}
        default: {$ref: "#/components/responses/Error"}

  /write:
    post:
      operationId: influxWrite
      tags: [Influx]
      summary: Store line protocol (InfluxDB 1.x)
      security: &influx1 [{token: []}, {influx: []}, {basic: []}, {password: []}]
      parameters:
        - {name: precision, in: query, schema: {type: string, enum: [n, ns, u, us, ms, s, m, h], default: ns}}
        - {name: strings, in: query, schema: {type: string, enum: [skip, error], default: skip}, description: How to handle string fields}
        - $ref: "#/components/parameters/timeout"
      requestBody: {$ref: "#/components/requestBodies/Lines"}
      responses:
        "204": {description: Stored}
        default: {$ref: "#/components/responses/InfluxError"}
  /api/v2/write:
    post:
      operationId: influxWriteV2
      tags: [Influx]
      summary: Store line protocol (InfluxDB 2.x)
      security: &agents [{token: []}, {influx: []}, {basic: []}]
      parameters:
        - {name: org, in: query, schema: {type: string}, description: Ignored}
        - {name: bucket, in: query, schema: {type: string}, description: Becomes a tag only where buckets share a series}
        - {name: precision, in: query, schema: {type: string, enum: [n, ns, u, us, ms, s, m, h], default: ns}}
        - $ref: "#/components/parameters/timeout"
      requestBody: {$ref: "#/components/requestBodies/Lines"}
      responses:
        "204": {description: Stored}
        default: {$ref: "#/components/responses/InfluxError"}
  /query:
    get: &influxQuery
      operationId: influxQuery
      tags: [Influx]
      summary: Accept CREATE DATABASE, which clients send before they write
      security: *influx1
      parameters:
        - {name: q, in: query, schema: {type: string}, example: CREATE DATABASE any}
        - {name: db, in: query, schema: {type: string}, description: SHOW DATABASES lists this name}
      responses:
        "200":
          description: The statement has no effect
          content: {application/json: {schema: {type: object, required: [results]}}}
        default: {$ref: "#/components/responses/InfluxError"}
    post: {<<: *influxQuery, operationId: influxQueryPost}
  /ping:
    get:
      operationId: influxPing
      tags: [Influx]
      summary: Probe for a server
      security: []
      parameters:
        - {name: verbose, in: query, schema: {type: string}, description: "With u or p, true gets 200 in place of 204"}
      responses:
        "200":
          description: The server is up
          content: {application/json: {schema: {type: object, required: [version], properties: {version: {type: string}}}}}
        "204": {description: The server is up}
  /ready:
    get:
      operationId: influxReady
      tags: [Influx]
      summary: Readiness probe of InfluxDB 2.x
      security: *agents
      responses:
        "200":
          description: The node is ready
          content: {application/json: {schema: {type: object, required: [status], properties: {status: {type: string}}}}}
        default: {$ref: "#/components/responses/InfluxError"}
  /api/v2/orgs:
    get:
      operationId: influxListOrganizations
      tags: [Influx]
      summary: Find an organization, as clients do before they write
      security: *agents
      parameters:
        - {name: org, in: query, schema: {type: string}, description: Every name exists}
      responses:
        "200":
          description: One organization
          content: {application/json: {schema: {type: object, required: [orgs]}}}
        default: {$ref: "#/components/responses/InfluxError"}
  /api/v2/buckets:
    get:
      operationId: influxListBuckets
      tags: [Influx]
      summary: Find a bucket, as clients do before they write
      security: *agents
      parameters:
        - {name: name, in: query, schema: {type: string}, description: Every name exists}
      responses:
        "200":
          description: One bucket
          content: {application/json: {schema: {type: object, required: [buckets]}}}
        default: {$ref: "#/components/responses/InfluxError"}
    post:
      operationId: influxCreateBucket
      tags: [Influx]
      summary: Accept a new bucket, which has no effect
      security: *agents
      requestBody:
        required: true
        content: {application/json: {schema: {type: object, required: [name], properties: {name: {type: string}}}, example: {name: any}}}
      responses:
        "201":
          description: The bucket, without retention rules
          content: {application/json: {schema: {type: object, required: [id, name]}}}
        default: {$ref: "#/components/responses/InfluxError"}
  /api/v2/query:
    post:
      operationId: influxFlux
      tags: [Influx]
      summary: Reject a Flux query
      security: *agents
      responses:
        default: {$ref: "#/components/responses/InfluxError"}

  /api/v1/write:
    post:
      operationId: remoteWrite
      tags: [Prometheus]
      summary: Store samples that Prometheus sends (remote_write)
      security: *agents
      description: Remote Write 1.0 and 2.0, selected by the Content-Type
      requestBody:
        required: true
        content: {application/x-protobuf: {schema: {type: string, format: binary}}}
      responses:
        "204": {description: Stored}
        default: &promError
          description: An error in the format of Prometheus
          content: {application/json: {schema: {$ref: "#/components/schemas/PrometheusError"}}}
  /v1/metrics:
    post: &otlp
      operationId: otlpExport
      tags: [Prometheus]
      summary: Store metrics that OpenTelemetry sends (OTLP/HTTP)
      security: *agents
      requestBody:
        required: true
        content:
          application/json: {schema: {type: object}, example: {resourceMetrics: [{resource: {attributes: [{key: service.name, value: {stringValue: shop}}]}, scopeMetrics: [{metrics: [{name: queue.size, gauge: {dataPoints: [{asInt: "7", timeUnixNano: "1764239400000000000"}]}}]}]}]}}
          application/x-protobuf: {schema: {type: string, format: binary}}
      responses:
        "200":
          description: Stored, except for the data points that partialSuccess counts
          content: {application/json: {schema: {type: object, properties: {partialSuccess: {type: object}}}}, application/x-protobuf: {schema: {type: string, format: binary}}}
        default:
          description: A google.rpc.Status
          content: {application/json: {schema: {type: object, required: [message], properties: {message: {type: string}}}}, application/x-protobuf: {schema: {type: string, format: binary}}}
  /api/v1/otlp/v1/metrics:
    post: {<<: *otlp, operationId: promOtlpExport}
  /opentelemetry.proto.collector.metrics.v1.MetricsService/Export:
    post:
      operationId: otlpExportGrpc
      tags: [Prometheus]
      summary: Store metrics that OpenTelemetry sends (OTLP/gRPC)
      description: A unary gRPC call. The message may be compressed with gzip.
      security: *agents
      requestBody:
        required: true
        content: {application/grpc: {schema: {type: string, format: binary}}}
      responses:
        "200":
          description: >-
            The trailer or header grpc-status is 0 if the data points are stored, except for those that partial_success
            counts. After 14 (UNAVAILABLE) the request should be retried.
          content: {application/grpc: {schema: {type: string, format: binary}}}
        default:
          description: A google.rpc.Status, for a request that is not gRPC
          content: {application/json: {schema: {type: object, required: [message], properties: {message: {type: string}}}}, application/x-protobuf: {schema: {type: string, format: binary}}}
  /api/v1/query:
    get: &promQuery
      operationId: promQuery
      tags: [Prometheus]
      summary: PromQL instant query
      security: *agents
      parameters:
        - &expression {name: query, in: query, schema: {type: string}, example: avg by (host) (cpu_usage), description: May also be sent in the body of a POST}
        - {name: time, in: query, schema: {type: string}, description: RFC 3339 or Unix seconds; defaults to now}
        - {name: limit, in: query, schema: {type: integer}}
        - $ref: "#/components/parameters/level"
        - $ref: "#/components/parameters/freshness"
        - $ref: "#/components/parameters/timeout"
      responses: &promResponses
        "200":
          description: A response in the format of Prometheus
          content: {application/json: {schema: {$ref: "#/components/schemas/PrometheusAnswer"}}}
        default: *promError
    post: {<<: *promQuery, operationId: promQueryPost}
  /api/v1/query_range:
    get: &promRange
      operationId: promQueryRange
      tags: [Prometheus]
      summary: PromQL range query
      security: *agents
      parameters:
        - *expression
        - {name: start, in: query, schema: {type: string}, example: "2025-11-27T10:00:00Z"}
        - {name: end, in: query, schema: {type: string}, example: "2025-11-27T11:00:00Z"}
        - {name: step, in: query, schema: {type: string}, example: 1m}
        - {name: limit, in: query, schema: {type: integer}}
        - $ref: "#/components/parameters/level"
        - $ref: "#/components/parameters/freshness"
        - $ref: "#/components/parameters/timeout"
      responses: *promResponses
    post: {<<: *promRange, operationId: promQueryRangePost}
  /api/v1/series:
    get: &promSeries
      operationId: promSeries
      tags: [Prometheus]
      summary: Find series by matchers
      security: *agents
      parameters:
        - {name: "match[]", in: query, schema: {type: array, items: {type: string}}, example: [cpu_usage]}
        - &since {name: start, in: query, schema: {type: string}, description: Series that ended 5 minutes or more before this time are omitted}
        - {name: end, in: query, schema: {type: string}, description: Series that began after this time are omitted}
        - {name: limit, in: query, schema: {type: integer}}
        - $ref: "#/components/parameters/level"
        - $ref: "#/components/parameters/freshness"
        - $ref: "#/components/parameters/timeout"
      responses: *promResponses
    post: {<<: *promSeries, operationId: promSeriesPost}
  /api/v1/labels:
    get: &promLabels
      operationId: promLabels
      tags: [Prometheus]
      summary: List label names
      security: *agents
      parameters:
        - &matching {name: "match[]", in: query, schema: {type: array, items: {type: string}}}
        - *since
        - {name: limit, in: query, schema: {type: integer}}
        - $ref: "#/components/parameters/level"
        - $ref: "#/components/parameters/freshness"
        - $ref: "#/components/parameters/timeout"
      responses: *promResponses
    post: {<<: *promLabels, operationId: promLabelsPost}
  /api/v1/label/{name}/values:
    parameters:
      - {name: name, in: path, required: true, schema: {type: string}, example: host, description: The label name}
    get: &promValues
      operationId: promLabelValues
      tags: [Prometheus]
      summary: List the values of a label
      security: *agents
      parameters:
        - *matching
        - *since
        - {name: limit, in: query, schema: {type: integer}}
        - $ref: "#/components/parameters/level"
        - $ref: "#/components/parameters/freshness"
        - $ref: "#/components/parameters/timeout"
      responses: *promResponses
    post: {<<: *promValues, operationId: promLabelValuesPost}
  /api/v1/metadata:
    get: &promMetadata
      operationId: promMetadata
      tags: [Prometheus]
      summary: Type, help and unit of metrics, as sent by clients within the last day
      security: *agents
      parameters:
        - {name: metric, in: query, schema: {type: string}, description: Defaults to all metrics}
        - {name: limit, in: query, schema: {type: integer}}
        - $ref: "#/components/parameters/level"
        - $ref: "#/components/parameters/freshness"
        - $ref: "#/components/parameters/timeout"
      responses: *promResponses
    post: {<<: *promMetadata, operationId: promMetadataPost}
  /api/v1/query_exemplars:
    get: &promExemplars
      operationId: promExemplars
      tags: [Prometheus]
      summary: Exemplars of the series that an expression selects
      security: *agents
      parameters:
        - *expression
        - {name: start, in: query, schema: {type: string}}
        - {name: end, in: query, schema: {type: string}}
        - $ref: "#/components/parameters/level"
        - $ref: "#/components/parameters/freshness"
        - $ref: "#/components/parameters/timeout"
      responses: *promResponses
    post: {<<: *promExemplars, operationId: promExemplarsPost}
  /api/v1/format_query:
    get: &promFormat
      operationId: promFormatQuery
      tags: [Prometheus]
      summary: Format a PromQL expression
      security: *agents
      parameters: [*expression]
      responses: *promResponses
    post: {<<: *promFormat, operationId: promFormatQueryPost}
  /api/v1/analyze_query:
    get: &promAnalyze
      operationId: promAnalyzeQuery
      tags: [Prometheus]
      summary: Describe a PromQL expression for a chart or a rule
      description: |
        An addition to Prometheus' API. `data` has these fields:

        - `type`: the type of the result: `vector`, `scalar`, `matrix` or `string`.
        - `operator`: the outermost operator, if it is a binary one.
        - `filters`: whether it is a condition, such as a comparison, `unless` or `absent`. A comparison inside
          arithmetic, as in `a / (b > 0)`, does not count.
        - `comparison`: its parts, if the outermost operator filters series by a number. `5 < a` is reported as `a > 5`.
        - `range`: its shortest range in seconds, if it has one. A rule with a longer interval misses samples.
        - `changeRanges`: the ranges in seconds that need two samples: those of `rate`, `delta`, `changes` and the like.
        - `totalRanges`: the ranges in seconds that its values grow with: those of `sum_over_time`, `count_over_time`,
          `increase` and `delta`, except in a quotient.
        - `usesStartOrEnd`: whether it has `@ start()` or `@ end()`.
        - `sorts`: whether it orders series, as `sort` and `topk` do.
        - `unit`: the values have the unit of the `metrics`, or with `timestamp` are times. `perSecond` marks a rate of
          that, and `difference` a subtraction. Absent for counts, products, and quotients other than a sum by its
          count.
        - `whole`: the value of 100% for a quotient of series that is no average: 1, or 100 if it is multiplied by that.
        - `monotonic`: the comparisons with a threshold that missing samples cannot make true: `above` one of at least
          zero, `aboveNegative`, and `below`. Absent for a condition.
      security: *agents
      parameters: [*expression]
      responses: *promResponses
    post: {<<: *promAnalyze, operationId: promAnalyzeQueryPost}
  /api/v1/status/buildinfo:
    get: &promBuild
      operationId: promBuildInfo
      tags: [Prometheus]
      summary: The version of the Prometheus API
      security: *agents
      responses: *promResponses
    post: {<<: *promBuild, operationId: promBuildInfoPost}
  /api/v1/status/tsdb:
    get: &promTSDB
      operationId: promTsdbStatus
      tags: [Prometheus]
      summary: The metrics and labels with the highest cardinality
      security: *agents
      parameters:
        - {name: limit, in: query, schema: {type: integer, minimum: 1, maximum: 10000, default: 10}}
        - $ref: "#/components/parameters/level"
        - $ref: "#/components/parameters/freshness"
        - $ref: "#/components/parameters/timeout"
      responses: *promResponses
    post: {<<: *promTSDB, operationId: promTsdbStatusPost}
  /api/v1/admin/tsdb/delete_series:
    post: &promDelete
      operationId: promDeleteSeries
      tags: [Prometheus]
      summary: Delete series by matchers
      security: *agents
      parameters:
        - {name: "match[]", in: query, schema: {type: array, maxItems: 100, items: {type: string}}, example: ['{host="retired"}']}
        - {name: start, in: query, schema: {type: string}, description: The time of the oldest samples to delete}
        - {name: end, in: query, schema: {type: string}, description: The time of the newest samples to delete}
        - *dryRun
        - $ref: "#/components/parameters/timeout"
      responses:
        "200":
          description: The result of a dry run
          content:
            application/json:
              schema:
                type: object
                required: [status, data]
                properties: {status: {type: string, enum: [success]}, data: {$ref: "#/components/schemas/DeletionPreview"}}
        "204": {description: Deleted for all reads; the header X-RaftMetrics-Deleted has the number of deleted samples if every shard knows it}
        default: *promError
    put: {<<: *promDelete, operationId: promDeleteSeriesPut}
  /api/v1/admin/tsdb/clean_tombstones:
    post: &promClean
      operationId: promCleanTombstones
      tags: [Prometheus]
      summary: Does nothing, since flushes remove deleted samples
      security: *agents
      responses:
        "204": {description: Accepted}
        default: *promError
    put: {<<: *promClean, operationId: promCleanTombstonesPut}
  /api/v1/status/config:
    get:
      operationId: promConfig
      tags: [Prometheus]
      summary: The parts of prometheus.yml that are in use, without secrets
      security: *agents
      responses: *promResponses
  /api/v1/status/flags:
    get:
      operationId: promFlags
      tags: [Prometheus]
      summary: The node's options, as flags of Prometheus
      security: *agents
      responses: *promResponses
  /api/v1/status/runtimeinfo:
    get:
      operationId: promRuntimeInfo
      tags: [Prometheus]
      summary: Properties of the node's process
      security: *agents
      responses: *promResponses
  /federate:
    get:
      operationId: federate
      tags: [Prometheus]
      summary: The newest sample of each selected series, for another Prometheus to scrape
      security: *agents
      parameters:
        - {name: "match[]", in: query, schema: {type: array, items: {type: string}}, example: [cpu_usage]}
        - $ref: "#/components/parameters/level"
        - $ref: "#/components/parameters/freshness"
        - $ref: "#/components/parameters/timeout"
      responses:
        "200":
          description: An exposition format, selected by Accept. Only protobuf has native histograms.
          content: {text/plain: {schema: {type: string}}, application/vnd.google.protobuf: {schema: {type: string, format: binary}}}
        default: *promError
  /api/v1/read:
    post:
      operationId: remoteRead
      tags: [Prometheus]
      summary: Raw samples for another Prometheus (remote_read)
      security: *agents
      parameters:
        - $ref: "#/components/parameters/level"
        - $ref: "#/components/parameters/freshness"
        - $ref: "#/components/parameters/timeout"
      requestBody:
        required: true
        description: A prometheus.ReadRequest in the block format of snappy
        content: {application/x-protobuf: {schema: {type: string, format: binary}}}
      responses:
        "200":
          description: Samples or streamed chunks, whichever accepted_response_types names first
          content: {application/x-protobuf: {schema: {type: string, format: binary}}, application/x-streamed-protobuf: {schema: {type: string, format: binary}}}
        default: *promError
  /-/reload:
    post: &promReload
      operationId: reloadConfig
      tags: [Prometheus]
      summary: Reload this node's configuration, as SIGHUP does
      security: *agents
      responses:
        "200": {description: All of it is in use}
        default: *promError
    put: {<<: *promReload, operationId: reloadConfigPut}
  /config/v1/rules:
    get:
      operationId: rulerListNamespaces
      tags: [Rules]
      summary: List the rule groups of all namespaces (Mimir's ruler API)
      description: A namespace is a rule file of /rules. All paths below /config/v1 and /api/v1 are also served below /prometheus.
      security: *agents
      responses: &namespaces
        "200":
          description: Lists of groups, by namespace
          content: {application/yaml: {schema: {type: object, additionalProperties: {type: array, items: {type: object}}}}}
        default: &rulerError
          description: An error in the format of Prometheus, with the message also where Grafana expects it
          content: {application/json: {schema: {type: object, required: [status, error, code, message]}}}
  /config/v1/rules/{namespace}:
    parameters:
      - &namespace {name: namespace, in: path, required: true, schema: {type: string}, example: web}
    get:
      operationId: rulerGetNamespace
      tags: [Rules]
      summary: List the rule groups of a namespace
      security: *agents
      responses: *namespaces
    post:
      operationId: rulerSetGroup
      tags: [Rules]
      summary: Add or replace a rule group
      security: *agents
      requestBody:
        required: true
        content:
          application/yaml: {schema: {type: object}}
          application/json: {schema: {type: object}, example: {name: web, rules: [{record: "load:max", expr: max(load)}]}}
      responses: &accepted
        "202":
          description: Stored; all nodes apply it within a second
          content: {application/json: {schema: {type: object, required: [status]}}}
        default: *rulerError
    delete:
      operationId: rulerDeleteNamespace
      tags: [Rules]
      summary: Remove a namespace
      security: *agents
      responses: *accepted
  /config/v1/rules/{namespace}/{group}:
    parameters:
      - *namespace
      - {name: group, in: path, required: true, schema: {type: string}, example: web}
    get:
      operationId: rulerGetGroup
      tags: [Rules]
      summary: Get a rule group
      security: *agents
      responses:
        "200":
          description: The group
          content: {application/yaml: {schema: {type: object, required: [name, rules]}}}
        default: *rulerError
    delete:
      operationId: rulerDeleteGroup
      tags: [Rules]
      summary: Remove a rule group
      security: *agents
      responses: *accepted
  /prometheus/api/v1/status/buildinfo:
    get: &mimirBuild
      operationId: mimirBuildInfo
      tags: [Rules]
      summary: The version, with the feature by which Grafana detects the ruler API
      security: *agents
      responses: *promResponses
    post: {<<: *mimirBuild, operationId: mimirBuildInfoPost}
  /api/v1/rules:
    get: &promRules
      operationId: promRules
      tags: [Prometheus]
      summary: Rule groups and the results of their last evaluation
      security: *agents
      parameters:
        - {name: type, in: query, schema: {type: string, enum: [alert, record]}}
        - {name: "rule_name[]", in: query, schema: {type: array, items: {type: string}}}
        - {name: "rule_group[]", in: query, schema: {type: array, items: {type: string}}}
        - {name: "file[]", in: query, schema: {type: array, items: {type: string}}}
        - {name: "match[]", in: query, description: "Selectors of the rules' own labels", schema: {type: array, items: {type: string}}}
        - {name: exclude_alerts, in: query, schema: {type: boolean}}
        - {name: group_limit, in: query, schema: {type: integer, minimum: 1}}
        - {name: group_next_token, in: query, description: "`groupNextToken` of the previous response", schema: {type: string}}
      responses: *promResponses
  /prometheus/api/v1/rules:
    get:
      operationId: mimirRules
      <<: *promRules
      tags: [Rules]
      summary: The groups of the ruler API and their state, with the namespace as file
  /api/v1/alerts:
    get:
      operationId: promAlerts
      tags: [Prometheus]
      summary: Pending and firing alerts
      security: *agents
      responses: *promResponses
  /api/v1/targets:
    get:
      operationId: promTargets
      tags: [Prometheus]
      summary: Scrape targets and their health
      description: >-
        While the cluster sends remote write, `data.remoteWrite` lists the destinations, each with `name`, `url`,
        `lagSeconds`, `pendingSamples`, `sentSamples`, `repeatedSamples`, `rejectedSamples`, `droppedSamples`,
        `lastError` and `lastLoss`. `data.takenOverNodes` names the nodes that are down while others scrape all targets.
      security: *agents
      parameters:
        - {name: state, in: query, schema: {type: string, enum: [any, active, dropped], default: any}}
        - {name: scrapePool, in: query, description: "The name of a job", schema: {type: string}}
      responses: *promResponses
  /api/v1/alertmanagers:
    get:
      operationId: promAlertmanagers
      tags: [Prometheus]
      summary: The Alertmanagers that alerts are sent to
      security: *agents
      responses: *promResponses
  /api/v2/status:
    get:
      operationId: getAlertmanagerStatus
      tags: [Alertmanager]
      summary: The routes, inhibition rules and time intervals in use, and the nodes that can route
      security: *agents
      responses:
        "200":
          description: Receivers appear by name only, so no secret is shown. Tokens with a selector get no routes or nodes.
          content:
            application/json:
              schema:
                type: object
                required: [cluster, config, uptime, versionInfo, delivery]
                properties:
                  cluster:
                    type: object
                    required: [status, peers]
                    properties:
                      status: {type: string, enum: [ready, disabled]}
                      peers: {type: array, items: {type: object, properties: {name: {type: string}, address: {type: string}}}}
                  config: {type: object, required: [original], properties: {original: {type: string}}}
                  delivery:
                    type: object
                    description: The ways of notifying that some live node has. Alertmanager has no such field.
                    required: [router, webhook, alertmanagers, emptyReceivers]
                    properties:
                      router: {type: boolean, description: ALERTMANAGER_CONFIG is loaded.}
                      webhook: {type: boolean, description: ALERT_WEBHOOK_URL is set.}
                      alertmanagers: {type: boolean, description: Alerts go to external Alertmanagers.}
                      emptyReceivers: {type: array, items: {type: string}, description: Receivers without an integration.}
                  uptime: {type: string, format: date-time}
                  versionInfo: {$ref: "#/components/schemas/Labels"}
        default: &alertmanagerError
          description: The error message
          content: {application/json: {schema: {type: string}}}
  /api/v2/receivers:
    get:
      operationId: listReceivers
      tags: [Alertmanager]
      summary: List the receivers of ALERTMANAGER_CONFIG
      security: *agents
      parameters:
        - &receiverMatchers {name: receiver_matchers, in: query, description: Matchers for the labels of receivers, schema: {type: array, items: {type: string}}}
      responses:
        "200":
          description: The receivers; for a token with a selector, which needs the scope alerts, those of its alerts
          content: {application/json: {schema: {type: array, items: {$ref: "#/components/schemas/Receiver"}}}}
        default: *alertmanagerError
  /api/v2/alerts:
    get:
      operationId: listAlerts
      tags: [Alertmanager]
      summary: List the firing alerts of rules and of other programs
      description: &alertsScope A token whose read has a selector needs the scope alerts, and gets the alerts that it matches.
      security: *agents
      parameters:
        - &alertFilter {name: filter, in: query, description: 'Matchers such as severity="critical"', schema: {type: array, items: {type: string}}}
        - &alertReceiver {name: receiver, in: query, description: A regular expression for the receiver's name, schema: {type: string}}
        - *receiverMatchers
        - &alertActive {name: active, in: query, schema: {type: boolean, default: true}}
        - &alertSilenced {name: silenced, in: query, schema: {type: boolean, default: true}}
        - &alertInhibited {name: inhibited, in: query, schema: {type: boolean, default: true}}
      responses:
        "200":
          description: The alerts by fingerprint. A Warning header says if those of some rule groups are missing.
          content: {application/json: {schema: {type: array, items: {$ref: "#/components/schemas/RoutedAlert"}}}}
        default: *alertmanagerError
    post:
      operationId: postAlerts
      tags: [Alertmanager]
      summary: Raise, update or resolve alerts, which ALERTMANAGER_CONFIG routes
      security: *agents
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: array
              items:
                type: object
                required: [labels]
                properties:
                  labels: {$ref: "#/components/schemas/Labels"}
                  annotations: {$ref: "#/components/schemas/Labels"}
                  startsAt: {type: string, format: date-time, description: Defaults to now}
                  endsAt: {type: string, format: date-time, description: Defaults to now plus resolve_timeout}
                  generatorURL: {type: string}
            example: [{labels: {alertname: BackupFailed, severity: critical}, annotations: {summary: no backup since Monday}}]
      responses:
        "200": {description: The alerts are stored on a quorum}
        default: *alertmanagerError
  /api/v2/alerts/groups:
    get:
      operationId: listAlertGroups
      tags: [Alertmanager]
      summary: List the firing alerts in the groups in which they are sent
      description: *alertsScope
      security: *agents
      parameters:
        - *alertFilter
        - *alertReceiver
        - *receiverMatchers
        - *alertActive
        - *alertSilenced
        - *alertInhibited
        - {name: muted, in: query, description: Include groups that a time interval mutes, schema: {type: boolean, default: true}}
      responses:
        "200":
          description: The groups. A Warning header says if the alerts of some rule groups are missing.
          content:
            application/json:
              schema:
                type: array
                items:
                  type: object
                  required: [labels, routeLabels, receiver, alerts]
                  properties:
                    labels: {$ref: "#/components/schemas/Labels"}
                    routeLabels: {$ref: "#/components/schemas/Labels"}
                    receiver: {$ref: "#/components/schemas/Receiver"}
                    alerts: {type: array, items: {$ref: "#/components/schemas/RoutedAlert"}}
        default: *alertmanagerError
  /api/v2/silences:
    get:
      operationId: listSilences
      tags: [Alertmanager]
      summary: List silences, active ones first
      security: *agents
      parameters:
        - {name: filter, in: query, description: 'Matchers such as alertname="DiskFull" that select silences', schema: {type: array, items: {type: string}}}
        - {name: creator, in: query, schema: {type: array, items: {type: string}}}
        - {name: active, in: query, schema: {type: boolean, default: true}}
        - {name: pending, in: query, schema: {type: boolean, default: true}}
        - {name: expired, in: query, schema: {type: boolean, default: true}}
      responses:
        "200":
          description: The matching silences; expired ones are kept for 5 days
          content: {application/json: {schema: {type: array, items: {$ref: "#/components/schemas/Silence"}}}}
        default: *alertmanagerError
    post:
      operationId: saveSilence
      tags: [Alertmanager]
      summary: Create or update a silence, which mutes routed notifications and those to ALERT_WEBHOOK_URL
      security: *agents
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: "#/components/schemas/Silence"}
            example: {matchers: [{name: alertname, value: DiskFull, isRegex: false}], startsAt: "2026-01-02T15:00:00Z", endsAt: "2026-01-02T17:00:00Z", createdBy: ops, comment: new disks}
      responses:
        "200":
          description: The silence is in effect on all nodes
          content: {application/json: {schema: {type: object, required: [silenceID], properties: {silenceID: {type: string}}}}}
        default: *alertmanagerError
  /api/v2/silence/{id}:
    parameters: [{name: id, in: path, required: true, schema: {type: string}, example: 8b7c2f6e-3f0a-4c57-9f60-5a2f1c0de123}]
    get:
      operationId: getSilence
      tags: [Alertmanager]
      summary: One silence
      security: *agents
      responses:
        "200":
          description: The silence
          content: {application/json: {schema: {$ref: "#/components/schemas/Silence"}}}
        default: *alertmanagerError
    delete:
      operationId: expireSilence
      tags: [Alertmanager]
      summary: Expire a silence
      security: *agents
      responses:
        "200": {description: The silence has expired}
        default: *alertmanagerError

  /alerts/notifications:
    get:
      operationId: listNotifications
      tags: [Alerts]
      security: *readers
      summary: The outcomes of notifications, which are kept for 7 days
      parameters:
        - {name: from, in: query, schema: {type: string}, example: -1d}
        - {name: to, in: query, schema: {type: string}}
        - {name: timezone, in: query, schema: {type: string}, description: Of times without an offset}
        - {name: alertname, in: query, schema: {type: string}, description: Only notifications with an alert of this name}
        - {name: limit, in: query, schema: {type: integer, minimum: 1, maximum: 10000, default: 1000}}
        - $ref: "#/components/parameters/timeout"
      responses:
        "200":
          description: Newest first. Consecutive failures of a notification that have the same cause are one entry.
          content:
            application/json:
              schema:
                type: object
                required: [notifications, truncated]
                properties:
                  truncated: {type: boolean, description: The range has more; request a shorter one}
                  notifications:
                    type: array
                    items:
                      type: object
                      required: [time, node, receiver, integration, result, attempts, first_attempt, alerts]
                      properties:
                        time: {type: string, format: date-time, description: The end of the last attempt}
                        node: {type: string}
                        receiver: {type: string, description: "Its name in alertmanager.yml, or ALERT_WEBHOOK_URL"}
                        integration: {type: string, example: "slack[0]"}
                        result: {type: string, enum: [delivered, failed, withheld]}
                        cause: {type: string}
                        attempts: {type: integer}
                        first_attempt: {type: string, format: date-time}
                        unlisted_alerts: {type: integer, description: Further alerts of a very large notification}
                        alerts:
                          type: array
                          items:
                            type: object
                            required: [labels, status]
                            properties:
                              labels: {$ref: "#/components/schemas/Labels"}
                              status: {type: string, enum: [firing, resolved]}
        default: {$ref: "#/components/responses/Error"}

  /alerts/test:
    post:
      operationId: sendTestAlert
      tags: [Alerts]
      summary: Send a test alert to the receivers on its route
      parameters: [$ref: "#/components/parameters/timeout"]
      responses:
        "200":
          description: The response of each receiver
          content:
            application/json:
              schema:
                type: object
                required: [receivers]
                properties:
                  receivers:
                    type: array
                    items:
                      type: object
                      required: [receiver, accepted, error]
                      properties: {receiver: {type: string}, accepted: {type: boolean}, error: {type: string, nullable: true}}
                  untested:
                    type: array
                    description: The receivers of alertmanager.yml that are not on the route of the test alert
                    items: {type: string}
        default: {$ref: "#/components/responses/Error"}

  /summary/alerts:
    get:
      operationId: getAlertSummary
      tags: [Health]
      security: *readers
      summary: Firing alerts, counted by name and severity
      description: *alertsScope
      parameters: [$ref: "#/components/parameters/timeout"]
      responses:
        "200":
          description: Sorted by name
          content:
            application/json:
              schema:
                type: object
                required: [alerts, missing_groups]
                properties:
                  missing_groups: {type: integer, description: Rule groups whose alerts are missing or out of date}
                  alerts:
                    type: array
                    items:
                      type: object
                      required: [name, severity, active, suppressed]
                      properties:
                        name: {type: string}
                        severity: {type: string}
                        active: {type: integer}
                        suppressed: {type: integer, description: "Silenced, inhibited or muted"}
                        summary: {type: string, description: The annotation of one active alert}
        default: {$ref: "#/components/responses/Error"}
  /summary/targets:
    get:
      operationId: getTargetSummary
      tags: [Health]
      security: *readers
      summary: Scrape targets, counted by job
      parameters: [$ref: "#/components/parameters/timeout"]
      responses:
        "200":
          description: Sorted by job
          content:
            application/json:
              schema:
                type: object
                required: [jobs, missing_nodes]
                properties:
                  missing_nodes: {type: array, items: {type: string}, description: Nodes whose targets are missing}
                  jobs:
                    type: array
                    items:
                      type: object
                      required: [job, targets, up, down]
                      properties:
                        job: {type: string}
                        targets: {type: integer, description: Including those that were not scraped yet}
                        up: {type: integer}
                        down: {type: integer}
                        error: {type: string, description: Of one target that is down}
        default: {$ref: "#/components/responses/Error"}
  /summary/ingest:
    get:
      operationId: getIngestSummary
      tags: [Health]
      security: *readers
      summary: Active series and the ingest rate of the whole cluster
      parameters:
        - $ref: "#/components/parameters/level"
        - $ref: "#/components/parameters/freshness"
        - $ref: "#/components/parameters/timeout"
      responses:
        "200":
          description: Without the reserved metrics
          content:
            application/json:
              schema:
                type: object
                required: [metrics, series, samples_per_second, truncated]
                properties:
                  metrics: {type: integer}
                  series: {type: integer}
                  samples_per_second: {type: number, format: double, description: By timestamps in the minute that ended 10 seconds ago}
                  truncated: {type: boolean, description: "Only the 10,000 metrics with the most series were counted"}
        default: {$ref: "#/components/responses/Error"}

  /cluster:
    get:
      operationId: getCluster
      tags: [Cluster]
      security: *readers
      summary: Nodes, shards and their replicas
      parameters: [$ref: "#/components/parameters/timeout"]
      responses:
        "200":
          description: As seen by this node and the leader of the meta group
          content: {application/json: {schema: {$ref: "#/components/schemas/Cluster"}}}
        default: {$ref: "#/components/responses/Error"}
  /cluster/nodes:
    post:
      operationId: addNode
      tags: [Cluster]
      summary: Add a waiting node, or change a member's address
      parameters: [$ref: "#/components/parameters/timeout"]
      requestBody:
        required: true
        content:
          application/json:
            schema: {type: object, required: [address], additionalProperties: false, properties: {address: {type: string}}}
            example: {address: "worker-3:8080"}
      responses:
        "200": &member
          description: The node is a member
          content:
            application/json:
              schema:
                type: object
                required: [id, role, address]
                properties:
                  id: {type: string}
                  role: {$ref: "#/components/schemas/Role"}
                  address: {type: string}
                  warnings: {type: array, items: {type: string}}
        "201": *member
        default: {$ref: "#/components/responses/Error"}
  /cluster/nodes/{id}:
    delete:
      operationId: removeNode
      tags: [Cluster]
      summary: Drain and remove a node
      parameters:
        - {name: id, in: path, required: true, schema: {type: string}, example: worker-2}
        - $ref: "#/components/parameters/timeout"
      responses:
        "202":
          description: The node is handing over its replicas; repeat the request
          content:
            application/json:
              schema:
                type: object
                required: [id, state, replicas]
                properties: {id: {type: string}, state: {type: string, enum: [draining]}, replicas: {type: integer}}
        "204": {description: The node has left}
        default: {$ref: "#/components/responses/Error"}
  /cluster/rebalance:
    post:
      operationId: rebalanceCluster
      tags: [Cluster]
      summary: Rebalance the replicas now
      parameters: [$ref: "#/components/parameters/timeout"]
      responses:
        "200":
          description: The moves that were started
          content:
            application/json:
              schema:
                type: object
                required: [moves, under_way]
                properties:
                  moves:
                    type: array
                    items:
                      type: object
                      required: [group, from, to]
                      properties: {group: {type: string}, from: {type: string, nullable: true}, to: {type: string, nullable: true}}
                  under_way: {type: integer}
        default: {$ref: "#/components/responses/Error"}
  /cluster/retention:
    get:
      operationId: getRetention
      tags: [Cluster]
      security: *readers
      summary: Get the retention policy
      responses:
        "200": &retention
          description: The policy
          content: {application/json: {schema: {$ref: "#/components/schemas/Retention"}}}
        default: {$ref: "#/components/responses/Error"}
    put:
      operationId: setRetention
      tags: [Cluster]
      summary: Replace the retention policy
      parameters: [$ref: "#/components/parameters/timeout"]
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: "#/components/schemas/Retention"}
            example: {default: 30d, rules: [{metric: "debug_*", keep: 7d}]}
      responses:
        "200": *retention
        default: {$ref: "#/components/responses/Error"}
  /cluster/archive:
    get:
      operationId: getArchive
      tags: [Cluster]
      security: *readers
      summary: Show how far the archive reaches
      responses:
        "200": &archive
          description: The archive's status
          content: {application/json: {schema: {$ref: "#/components/schemas/Archive"}}}
        default: {$ref: "#/components/responses/Error"}
    put:
      operationId: setArchive
      tags: [Cluster]
      summary: Give the cluster an archive, or change its settings
      parameters: [$ref: "#/components/parameters/timeout"]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                url: {type: string, description: "A directory that all nodes share, or s3://bucket/prefix"}
                after: {type: string, description: The age at which a day is closed and written}
                keep_local: {type: string, description: The age at which a day leaves the shards}
                start: {type: boolean, description: Close days without waiting for history to be imported}
            example: {url: /mnt/archive, after: 7d, keep_local: 30d}
      responses:
        "200": *archive
        default: {$ref: "#/components/responses/Error"}
    delete:
      operationId: disableArchive
      tags: [Cluster]
      summary: Remove an archive for which no day was closed
      parameters: [$ref: "#/components/parameters/timeout"]
      responses:
        "200": *archive
        default: {$ref: "#/components/responses/Error"}
  /cluster/archive/adopt:
    post:
      operationId: adoptArchive
      tags: [Cluster]
      summary: Become the archive's writer, and take over the days that only the store has
      parameters:
        - $ref: "#/components/parameters/timeout"
        - {name: dry_run, in: query, description: Only list the affected days, schema: {type: boolean}}
        - {name: keep, in: query, description: The side that counts where a day differs, schema: {type: string, enum: [cluster, store]}}
      responses:
        "200":
          description: The archive afterwards
          content: {application/json: {schema: {$ref: "#/components/schemas/Archive"}}}
        default: {$ref: "#/components/responses/Error"}
  /cluster/archive/forget:
    post:
      operationId: forgetArchive
      tags: [Cluster]
      summary: Give up days that only the archive has
      parameters:
        - $ref: "#/components/parameters/timeout"
        - {name: dry_run, in: query, description: Only list the affected days, schema: {type: boolean}}
        - {name: from, in: query, required: true, description: The first day, schema: {type: string, format: date}, example: "2026-01-02"}
        - {name: to, in: query, description: The last day; by default the first, schema: {type: string, format: date}}
      responses:
        "200":
          description: The archive afterwards
          content: {application/json: {schema: {$ref: "#/components/schemas/Archive"}}}
        default: {$ref: "#/components/responses/Error"}
  /cluster/archive/detach:
    post:
      operationId: detachArchive
      tags: [Cluster]
      summary: Leave the archive, and give up the days that only it has
      parameters:
        - $ref: "#/components/parameters/timeout"
        - {name: dry_run, in: query, description: Only list the affected days, schema: {type: boolean}}
      responses:
        "200":
          description: The archive afterwards
          content: {application/json: {schema: {$ref: "#/components/schemas/Archive"}}}
        default: {$ref: "#/components/responses/Error"}
  /cluster/archive/reopen:
    post:
      operationId: reopenArchive
      tags: [Cluster]
      summary: Begin to open a closed day and all later ones
      parameters:
        - $ref: "#/components/parameters/timeout"
        - {name: dry_run, in: query, description: Only list the affected days, schema: {type: boolean}}
        - {name: from, in: query, required: true, description: The first day, schema: {type: string, format: date}, example: "2026-01-02"}
      responses:
        "200":
          description: The archive afterwards
          content: {application/json: {schema: {$ref: "#/components/schemas/Archive"}}}
        default: {$ref: "#/components/responses/Error"}
  /cluster/archive/verify:
    post:
      operationId: verifyArchive
      tags: [Cluster]
      summary: Read archived days back, for some seconds
      parameters:
        - $ref: "#/components/parameters/timeout"
        - {name: from, in: query, description: The first day to read, schema: {type: string, format: date}}
      responses:
        "200":
          description: What was found
          content:
            application/json:
              schema:
                type: object
                required: [days, damaged]
                properties:
                  days: {type: integer, description: Days that were read}
                  damaged:
                    type: array
                    items:
                      type: object
                      required: [day, reason]
                      properties: {day: {type: string, format: date}, reason: {type: string}}
                  discarded_months:
                    type: array
                    description: Months whose derived files were missing or damaged. The writer derives them again
                    items: {type: string}
                  next: {type: string, format: date, description: The value of from for the days that are left}
        default: {$ref: "#/components/responses/Error"}
  /cluster/retention/preview:
    post:
      operationId: previewRetention
      tags: [Cluster]
      security: *readers
      summary: Preview what a new retention policy would delete immediately
      parameters: [$ref: "#/components/parameters/timeout"]
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: "#/components/schemas/Retention"}}}
      responses:
        "200":
          description: The preview; nothing is changed
          content: {application/json: {schema: {$ref: "#/components/schemas/Expiring"}}}
        default: {$ref: "#/components/responses/Error"}
  /cluster/retention/confirm:
    get:
      operationId: previewRetentionConfirmation
      tags: [Cluster]
      security: *readers
      summary: Samples that are retained only because the clocks have jumped
      parameters:
        - $ref: "#/components/parameters/timeout"
        - {name: without, in: query, schema: {type: string}, description: Estimates the size limit as if this node had been removed}
      responses:
        "200":
          description: What would be deleted if the clocks were confirmed
          content: {application/json: {schema: {$ref: "#/components/schemas/Expiring"}}}
        default: {$ref: "#/components/responses/Error"}
    post:
      operationId: confirmRetention
      tags: [Cluster]
      summary: Confirm the clocks and delete the samples that have expired by them
      parameters: [$ref: "#/components/parameters/timeout"]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [cluster_time]
              additionalProperties: false
              properties:
                cluster_time: {type: string, format: date-time, description: As returned by GET}
            example: {cluster_time: "2026-01-02T03:04:05Z"}
      responses:
        "204":
          description: Done
        default: {$ref: "#/components/responses/Error"}
  /cluster/verify:
    get:
      operationId: verifyReplicas
      tags: [Cluster]
      summary: Verify that all replicas are equal
      parameters: [$ref: "#/components/parameters/timeout"]
      responses:
        "200":
          description: A digest of every replica
          content:
            application/json:
              schema:
                type: object
                required: [equal, result, shards]
                properties:
                  equal: {type: boolean}
                  result: {$ref: "#/components/schemas/Verdict"}
                  timed_out: {type: boolean, description: The time ran out before a digest was complete}
                  shards:
                    type: array
                    items:
                      type: object
                      required: [shard, index, equal, result, digests]
                      properties:
                        shard: {type: integer}
                        index: {type: integer, description: The log index at which the replicas were compared}
                        equal: {type: boolean}
                        result: {$ref: "#/components/schemas/Verdict"}
                        digests: {type: object, additionalProperties: {type: string}}
                        missing: {type: object, additionalProperties: {type: string}}
                        differing_days:
                          type: array
                          items: {type: string}
                          description: The days in UTC on which the replicas differ, such as 2026-12-01
        default: {$ref: "#/components/responses/Error"}
  /cluster/flush:
    post:
      operationId: flushCluster
      tags: [Cluster]
      summary: Flush the memtables of every node to disk
      parameters: [$ref: "#/components/parameters/timeout"]
      responses:
        "200":
          description: Done
          content:
            application/json:
              schema: {type: object, required: [flushed], properties: {flushed: {type: boolean}}}
        default: {$ref: "#/components/responses/Error"}
  /cluster/backup:
    get:
      operationId: downloadBackup
      tags: [Cluster]
      summary: Take an online backup of the whole cluster
      responses:
        "200":
          description: A tar file for "raftmetrics backup restore"
          content: {application/x-tar: {schema: {type: string, format: binary}}}
        default: {$ref: "#/components/responses/Error"}
  /cluster/backup/increment:
    post:
      operationId: downloadIncrement
      tags: [Cluster]
      summary: Take an online backup without the sealed files that the client has
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                sealed: {type: array, items: {type: string}, description: Names of the sealed files to omit}
                nodes: {type: object, additionalProperties: {type: string}, description: "By shard, the node whose replica is preferred"}
            example: {sealed: [], nodes: {"0": node-1}}
      responses:
        "200":
          description: A stream for "raftmetrics backup create --incremental". It cannot be restored by itself.
          content: {application/x-tar: {schema: {type: string, format: binary}}}
        default: {$ref: "#/components/responses/Error"}
  /cluster/key:
    post:
      operationId: rotateClusterKey
      tags: [Cluster]
      summary: Rotate the key that the nodes share
      parameters: [$ref: "#/components/parameters/timeout"]
      responses:
        "200": &keyChange
          description: Changed, or still changing while nodes are unreachable (202)
          content:
            application/json:
              schema:
                type: object
                required: [state]
                properties: {state: {type: string, enum: [changed, changing]}, waits_for: {$ref: "#/components/schemas/Names"}}
        "202": *keyChange
        default: {$ref: "#/components/responses/Error"}
  /cluster/upgrade:
    post:
      operationId: upgradeCluster
      tags: [Cluster]
      summary: Enable the formats of the newest version
      parameters: [$ref: "#/components/parameters/timeout"]
      responses:
        "200":
          description: The new format level
          content:
            application/json:
              schema: {type: object, required: [format_level], properties: {format_level: {type: integer}}}
        default: {$ref: "#/components/responses/Error"}
  /tokens:
    get:
      operationId: listTokens
      tags: [Cluster]
      summary: When each token was last used on this node
      responses:
        "200":
          description: Times are by this node's clock
          content:
            application/json:
              schema:
                type: object
                required: [node_id, since, tokens]
                properties:
                  node_id: {type: string}
                  since: {type: string, format: date-time, description: The start of the node}
                  tokens:
                    type: array
                    items:
                      type: object
                      required: [name, scopes]
                      properties:
                        name: {type: string}
                        line: {type: integer, description: In TOKENS_FILE; missing for AUTH_TOKEN}
                        scopes: {type: string}
                        last_used: {type: string, format: date-time, description: Missing if unused since the start}
        default: {$ref: "#/components/responses/Error"}
  /queries:
    get:
      operationId: listQueries
      tags: [Cluster]
      security: *readers
      summary: Running queries, the slowest queries, and those with the most total time
      responses:
        "200":
          description: From all nodes
          content:
            application/json:
              schema:
                type: object
                required: [running, slowest, most_time]
                properties:
                  running: {type: array, items: {$ref: "#/components/schemas/Query"}}
                  slowest: {type: array, items: {$ref: "#/components/schemas/Query"}}
                  most_time:
                    type: array
                    items:
                      type: object
                      required: [route, query, count, total_ms, slowest_ms, samples_read]
                      properties:
                        route: {type: string}
                        query: {type: string}
                        count: {type: integer}
                        total_ms: {type: integer}
                        slowest_ms: {type: integer}
                        samples_read: {type: integer}
                        caller: {type: string, description: The name of the token that sent the query}
                  missing: {type: object, additionalProperties: {type: string}, description: Nodes that did not respond}
        default: {$ref: "#/components/responses/Error"}
  /queries/{id}:
    delete:
      operationId: cancelQuery
      tags: [Cluster]
      summary: Cancel the queries of a request
      parameters:
        - {name: id, in: path, required: true, schema: {type: string}, example: id-of-GET-queries}
      responses:
        "204": {description: Canceled}
        default: {$ref: "#/components/responses/Error"}

  /senders:
    get:
      operationId: listSeparatedSenders
      tags: [Cluster]
      security: *readers
      summary: List the senders that get further labels, because they have shared a series
      responses:
        "200":
          description: Oldest first. An entry has a job, or a scope, or a database and a metric
          content:
            application/json:
              schema:
                type: object
                required: [senders]
                properties:
                  senders:
                    type: array
                    items:
                      type: object
                      required: [id, by, mixed_from, mixed_to]
                      properties:
                        id: {type: string}
                        job: {type: string}
                        instance: {type: string}
                        scope: {type: string}
                        database: {type: string}
                        metric: {type: string}
                        selector: {type: string, description: The series to which the entry applies; missing means all}
                        by: {type: string, enum: [attributes, start_time, database]}
                        mixed_from: {type: string, format: date-time}
                        mixed_to: {type: string, format: date-time}
        default: {$ref: "#/components/responses/Error"}
  /senders/{id}:
    delete:
      operationId: removeSeparatedSenders
      tags: [Cluster]
      summary: Give separated senders their original series, until they collide again
      description: >-
        Running OpenTelemetry processes keep the labels of their cumulative points until they restart; that needs format
        level 9. The counters of a database jump once.
      parameters:
        - {name: id, in: path, required: true, schema: {type: string}, example: id-of-GET-senders}
      responses:
        "204": {description: Removed}
        default: {$ref: "#/components/responses/Error"}

  /rules:
    get:
      operationId: listRuleFiles
      tags: [Rules]
      security: *readers
      summary: List the rule files that are managed through the API
      responses:
        "200":
          description: Sorted by name
          content:
            application/json:
              schema:
                type: object
                required: [files]
                properties:
                  files: {type: array, items: {$ref: "#/components/schemas/RuleFile"}}
        default: {$ref: "#/components/responses/Error"}
  /rules/{name}:
    parameters:
      - {name: name, in: path, required: true, schema: {type: string}, example: web}
    get:
      operationId: getRuleFile
      tags: [Rules]
      security: *readers
      summary: Get a rule file as it was uploaded
      responses:
        "200":
          description: The file
          content: {application/yaml: {schema: {type: object}}}
        default: {$ref: "#/components/responses/Error"}
    put:
      operationId: saveRuleFile
      tags: [Rules]
      summary: Upload a Prometheus rule file for all nodes
      requestBody:
        required: true
        content:
          application/yaml:
            schema: {type: object}
            example: {groups: [{name: web, interval: 15s, rules: [{record: "load:max", expr: max(load)}]}]}
      responses:
        "200": &ruleFile
          description: A summary of the file; 201 if it is new
          content: {application/json: {schema: {$ref: "#/components/schemas/RuleFile"}}}
        "201": *ruleFile
        default: {$ref: "#/components/responses/Error"}
    delete:
      operationId: deleteRuleFile
      tags: [Rules]
      summary: Remove a rule file
      responses:
        "204": {description: Removed}
        default: {$ref: "#/components/responses/Error"}
  /rules/{name}/groups:
    get:
      operationId: listRuleGroups
      tags: [Rules]
      security: *readers
      summary: Get the groups of a rule file as JSON
      parameters:
        - {name: name, in: path, required: true, schema: {type: string}, example: web}
      responses:
        "200":
          description: The groups and rules as the file defines them
          content:
            application/json:
              schema:
                type: object
                required: [groups]
                properties:
                  groups:
                    type: array
                    items:
                      type: object
                      required: [name, rules]
                      properties:
                        name: {type: string}
                        interval: {type: string}
                        query_offset: {type: string}
                        limit: {type: integer}
                        labels: {type: object, additionalProperties: {type: string}}
                        rules: {type: array, items: {$ref: "#/components/schemas/RuleDefinition"}}
        default: {$ref: "#/components/responses/Error"}
  /rules/{name}/edit:
    post:
      operationId: editRuleFile
      tags: [Rules]
      summary: Add, replace or remove one rule
      parameters:
        - {name: name, in: path, required: true, schema: {type: string}, example: web}
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [group]
              additionalProperties: false
              properties:
                group: {type: string}
                interval: {type: string, description: "The interval of the group, if the edit creates it"}
                old: {$ref: "#/components/schemas/RuleDefinition"}
                new: {$ref: "#/components/schemas/RuleDefinition"}
            example: {group: web, new: {alert: Down, expr: up == 0, for: 5m}}
      responses:
        "204": {description: "The file has the new rule in place of the old one"}
        default: {$ref: "#/components/responses/Error"}
  /rules/{name}/evaluate:
    post:
      operationId: backfillRules
      tags: [Rules]
      summary: Backfill recording rules
      parameters:
        - {name: name, in: path, required: true, schema: {type: string}, example: web}
        - {name: from, in: query, required: true, schema: {type: string}, example: "-1d"}
        - {name: to, in: query, schema: {type: string}}
        - {name: group, in: query, description: Backfill only this group of the file, schema: {type: string}}
        - {name: overwrite, in: query, description: The number of samples at other times than the rules' to accept; their periods are skipped, schema: {type: integer, minimum: 1}}
      responses:
        "200":
          description: The samples stored and the progress of the backfill
          content:
            application/json:
              schema:
                type: object
                required: [samples, complete]
                properties:
                  samples: {type: integer}
                  complete: {type: boolean}
                  next: {type: string, format: date-time, description: "If the backfill is incomplete, repeat the request from this time"}
                  skipped: {type: integer, description: Results that were not written because their period has one at another time}
                  kept: {type: integer, description: Stored results that were not reproduced and stay because their input may have expired}
                  leftover:
                    type: array
                    description: Up to 100 series with stored results that the backfill did not reproduce and has kept
                    items:
                      type: object
                      required: [record, tags, samples, from, to]
                      properties:
                        record: {type: string}
                        tags: {type: object, additionalProperties: {type: string}}
                        samples: {type: integer}
                        from: {type: string, format: date-time}
                        to: {type: string, format: date-time}
                  later:
                    type: array
                    description: "Rules that begin later, because samples that they read have expired"
                    items:
                      type: object
                      required: [group, record, from]
                      properties:
                        group: {type: string}
                        record: {type: string}
                        from: {type: string, format: date-time}
        default: {$ref: "#/components/responses/Error"}

  /dashboards:
    get:
      operationId: listDashboards
      tags: [Dashboards]
      security: *readers
      summary: List all dashboards, or for a token with a selector those that are shared with it
      responses:
        "200":
          description: Sorted by name
          content:
            application/json:
              schema:
                type: object
                required: [dashboards]
                properties:
                  dashboards: {type: array, items: {$ref: "#/components/schemas/Dashboard"}}
        default: {$ref: "#/components/responses/Error"}
    post:
      operationId: importDashboard
      tags: [Dashboards]
      summary: Import a dashboard of Grafana, or one that was exported from here
      parameters:
        - {name: name, in: query, schema: {type: string}, description: "Default: the title in the file"}
        - {name: replace, in: query, schema: {type: boolean}, description: Replace a dashboard of that name}
      requestBody:
        required: true
        content:
          application/json:
            schema: {type: object}
            example: {title: Load, panels: [{type: timeseries, title: Load, targets: [{expr: node_load1}]}]}
      responses:
        "200":
          description: What was stored
          content:
            application/json:
              schema:
                type: object
                required: [name, panels, converted, omitted, notes]
                properties:
                  name: {type: string}
                  panels: {type: integer, description: The panels in the file}
                  converted: {type: integer}
                  omitted: &remarks
                    type: array
                    items:
                      type: object
                      required: [reason]
                      properties: {panel: {type: string}, reason: {type: string}}
                  notes: *remarks
        default: {$ref: "#/components/responses/Error"}
  /dashboards/{name}:
    parameters:
      - {name: name, in: path, required: true, schema: {type: string}, example: team}
    get:
      operationId: getDashboard
      tags: [Dashboards]
      security: *readers
      summary: Get a dashboard
      responses:
        "200": &dashboard
          description: The dashboard
          content: {application/json: {schema: {$ref: "#/components/schemas/Dashboard"}}}
        default: {$ref: "#/components/responses/Error"}
    put:
      operationId: saveDashboard
      tags: [Dashboards]
      summary: Set the charts and variables of a dashboard
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [charts]
              additionalProperties: false
              properties:
                revision: {type: integer, minimum: 0, description: Replace only this revision; 0 only creates a new dashboard}
                name: {type: string, description: Ignored}
                imported: {type: boolean, description: Required with the revision of an imported dashboard}
                version: {type: integer, deprecated: true, description: Ignored}
                omitted: {$ref: "#/components/schemas/OmittedPanels"}
                charts: {$ref: "#/components/schemas/Charts"}
                variables: {$ref: "#/components/schemas/Variables"}
                markers: {$ref: "#/components/schemas/Markers"}
                shared_with: {$ref: "#/components/schemas/SharedWith"}
            example: {charts: [{title: Load, questions: metric=load&by=host}]}
      responses:
        "200": *dashboard
        default: {$ref: "#/components/responses/Error"}
    delete:
      operationId: deleteDashboard
      tags: [Dashboards]
      summary: Remove a dashboard
      responses:
        "204": {description: Removed}
        default: {$ref: "#/components/responses/Error"}

  /health:
    get:
      operationId: getHealth
      tags: [Health]
      summary: The health of the node
      description: >-
        InfluxDB clients, which send Token or Basic, get pass or fail as the status. If their token may only write, the
        response has only name, status, message and version, and follows /readyz. A token whose read has a selector gets
        only the problems that reject requests, and with the scope alerts those that hold alerts back.
      security: *agents
      responses:
        "200": &health
          description: The node's health; degraded means that it needs an operator's attention
          headers:
            X-RaftMetrics-Scopes: {schema: {type: string}, description: "The scopes of the request's token, such as read,write"}
            X-RaftMetrics-Restricted-Scopes: {schema: {type: string}, description: "The scopes that have a selector, if any"}
          content: {application/json: {schema: {$ref: "#/components/schemas/Health"}}}
        "503": *health
        default: {$ref: "#/components/responses/Error"}
  /debug/pprof/{profile}:
    get:
      operationId: getProfile
      tags: [Health]
      summary: A profile of the node's process, for "go tool pprof"
      parameters:
        - {name: profile, in: path, required: true, schema: {type: string}, example: cpu, description: "cpu, heap, goroutine and others"}
        - {name: seconds, in: query, schema: {type: integer, minimum: 1, maximum: 30, default: 10}, description: The duration of a CPU profile}
      responses:
        "200":
          description: A profile
          content: {application/octet-stream: {schema: {type: string, format: binary}}}
        default: {$ref: "#/components/responses/Error"}
  /readyz:
    get: &ready
      operationId: getReadiness
      tags: [Health]
      summary: Readiness probe for load balancers
      security: []
      responses:
        "200": {$ref: "#/components/responses/Text"}
        "503": {$ref: "#/components/responses/Text"}
        default: {$ref: "#/components/responses/Error"}
  /livez:
    get: &live
      operationId: getLiveness
      tags: [Health]
      summary: Liveness probe
      security: []
      responses:
        "200": {$ref: "#/components/responses/Text"}
        default: {$ref: "#/components/responses/Error"}
  /-/ready:
    get: {<<: *ready, operationId: promReady, summary: Readiness probe at the path of Prometheus}
  /-/healthy:
    get: {<<: *live, operationId: promHealthy, summary: Liveness probe at the path of Prometheus}
  /openapi.yaml:
    get:
      operationId: getOpenAPI
      tags: [Health]
      summary: This description
      security: []
      responses:
        "200":
          description: OpenAPI 3.0
          content: {application/yaml: {schema: {type: string}}}

components:
  securitySchemes:
    token: {type: http, scheme: bearer, description: "The node's AUTH_TOKEN, or a token from its TOKENS_FILE"}
    basic: {type: http, scheme: basic, description: "The token as password, with any user"}
    influx: {type: apiKey, in: header, name: Authorization, description: "Token and a space before the token, as InfluxDB 2.x clients send it"}
    password: {type: apiKey, in: query, name: p, description: "The token, as InfluxDB 1.x clients send it"}

  parameters:
    from: {name: from, in: query, schema: {type: string}, description: "Inclusive: 2025-11-27T10:30:00Z, 2025-11-27 10:30, 2025-11-27, 2025, -6h, now-1d, -1mo, today, yesterday, a rounding such as now/w or now-1M/M, or a Unix time such as 1764239400"}
    to: {name: to, in: query, schema: {type: string}, description: "Inclusive, in the same formats as from. A date, a word or a rounding means the last instant of its period"}
    tags:
      name: tags
      in: query
      style: form
      explode: true
      schema: {type: object, additionalProperties: {type: string}}
      description: Any number of tag.KEY=VALUE, not.KEY=VALUE and match.KEY=PATTERN (RE2), which select series
    level: {name: level, in: query, schema: {type: string, enum: [linearizable, none], default: linearizable}, description: "The consistency level; none reads what the node has, which may be stale"}
    freshness: {name: freshness, in: query, schema: {type: string}, description: "Like level=none, but with a bound on staleness, such as 5s"}
    timeout: {name: timeout, in: query, schema: {type: string}, description: "A timeout shorter than the default, such as 2s"}

  requestBodies:
    Lines:
      required: true
      content:
        text/plain: {schema: {type: string}, example: "cpu,host=web-1 usage=75.5"}

  responses:
    Imported:
      description: Numbers of samples
      content:
        application/json:
          schema:
            type: object
            required: [stored, added, present, replaced, conflicts]
            properties:
              stored: {type: integer, description: The sum of added and replaced}
              added: {type: integer}
              present: {type: integer, description: Stored before}
              replaced: {type: integer, description: Stored in place of others}
              overwritten: {type: integer, description: Those others}
              unknown: {type: integer, description: "Added, present or replaced"}
              conflicts: {type: integer, description: "Not stored, because their times or IDs have other values"}
              rejected: {type: integer, description: Not stored for another reason}
              differing: {type: integer, description: Added beside other samples of their series and time}
              oldest: {type: string, format: date-time, description: The time of the oldest one that was missing}
              conflict: {type: string, description: "The series, time and ID of the first conflict"}
              rejection:
                type: object
                description: The error of the first rejected sample
                properties: {code: {type: string}, message: {type: string}}
    Text:
      description: Plain text
      content: {text/plain: {schema: {type: string}}}
    Error:
      description: The error and how to resolve it
      content:
        application/json:
          schema:
            type: object
            required: [error]
            properties:
              error:
                type: object
                required: [code, message]
                properties: {code: {type: string}, message: {type: string}}
                additionalProperties: true # details, such as field
    InfluxError:
      description: The error, in the format of InfluxDB 1.x and 2.x
      content:
        application/json:
          schema:
            type: object
            required: [code, message, error, reason]
            properties: {code: {type: string}, message: {type: string}, error: {type: string}, reason: {type: string}}
            additionalProperties: true

  schemas:
    Archive:
      type: object
      required: [role, days, days_behind, pending_deletions]
      properties:
        role: {type: string, enum: [none, attaching, writer, read_only, fenced]}
        url: {type: string}
        after: {type: string}
        keep_local: {type: string}
        generation: {type: integer, description: Grows with each adoption}
        starts_at: {type: string, format: date-time, description: No day is closed until then}
        first_day: {type: string, format: date}
        closed_before: {type: string, format: date, description: Earlier days accept no samples}
        written_before: {type: string, format: date, description: Earlier days are in the archive}
        dropped_before: {type: string, format: date, description: Earlier days have left the shards}
        days: {type: integer, description: Archived days that have samples}
        days_behind: {type: integer, description: Days that are due and not written}
        pending_deletions: {type: integer, description: Deletions whose samples are hidden but still in files}
        damaged: {type: array, items: {type: string, format: date}}
        reopening: {type: string, format: date, description: The first of the days that are about to be opened}
        days_to_take_over: {type: integer, description: Days of the former writer that queries do not see yet}
        warnings: {type: array, items: {type: string}, description: "Of detach: the earlier archives whose deletions the cluster stops remembering"}
        affected:
          type: array
          description: The result of a dry run. A count is omitted if it is not known.
          items:
            type: object
            required: [day, effect]
            properties:
              day: {type: string, format: date}
              effect: {type: string, enum: [lost, loaded, taken_over, differs, unreadable, purged]}
              store_samples: {type: integer}
              cluster_samples: {type: integer}
        problem:
          type: object
          required: [code, message]
          properties: {code: {type: string}, message: {type: string}}
    Dashboard:
      type: object
      required: [name, revision, charts]
      properties:
        name: {type: string}
        revision: {type: integer, description: Increases with each change}
        imported: {type: boolean, description: It came from Grafana}
        version: {type: integer, deprecated: true, description: Only for changes that are sent to a node of the last release}
        omitted: {$ref: "#/components/schemas/OmittedPanels"}
        charts: {$ref: "#/components/schemas/Charts"}
        variables: {$ref: "#/components/schemas/Variables"}
        markers: {$ref: "#/components/schemas/Markers"}
        shared_with: {$ref: "#/components/schemas/SharedWith"}
    Markers:
      type: string
      maxLength: 2000
      description: A series selector, each of whose samples the charts mark. A PUT without this field keeps it, and "" removes it.
    SharedWith:
      type: array
      maxItems: 10000
      description: The names of the tokens with a selector that may open it. A PUT without this field keeps them.
      items: {type: string}
    OmittedPanels:
      type: array
      description: The panels that an import could not convert. A change of one revision without this field keeps them.
      maxItems: 1000
      items:
        type: object
        properties: {panel: {type: string}, reason: {type: string}}
    Variables:
      type: array
      description: A request without this field keeps the stored variables. A response omits it if there are none.
      maxItems: 100
      items:
        type: object
        required: [name]
        properties:
          name: {type: string, pattern: "^[A-Za-z][A-Za-z0-9_]*$", maxLength: 64, description: Charts refer to it as $name}
          label: {type: string, maxLength: 256, description: The label whose values are offered}
          match: {type: string, maxLength: 2000, description: A series selector that limits the values; it may use earlier variables}
          kind: {type: string, enum: [label_values, query_result, series, list, text], description: "Makes it behave as in Grafana, and enables the following fields. For query_result, match is an expression."}
          title: {type: string}
          regex: {type: string, description: Filters the values or extracts a part of them}
          sort: {type: string, description: "text, caseless, number or natural; descending after a -"}
          values: {type: array, items: {type: string}, description: Of a list}
          texts: {type: array, items: {type: string}, description: Displayed instead of the values}
          default: {type: array, items: {type: string}}
          multiple: {type: boolean}
          has_all: {type: boolean}
          all_value: {type: string, description: A regular expression that stands for all values}
          hidden: {type: boolean}
          auto_steps: {type: integer, description: The first choice is the time range divided by this}
          auto_min: {type: string, description: The least duration of that choice}
    Charts:
      type: array
      maxItems: 1000
      items:
        type: object
        required: [title, questions]
        properties:
          title: {type: string}
          questions: {type: string, description: "The part of the console's URL after #/explore?"}
          description: {type: string}
          repeat: {type: string, description: A variable for each of whose chosen values the chart is drawn}
          row: {type: string, description: The title of the row that consecutive charts share}
          row_collapsed: {type: boolean}
          row_repeat: {type: string}
          version: {type: integer, writeOnly: true, description: Ignored}
    RuleDefinition:
      type: object
      required: [expr]
      properties:
        record: {type: string}
        alert: {type: string}
        expr: {type: string}
        for: {type: string}
        keep_firing_for: {type: string}
        labels: {type: object, additionalProperties: {type: string}}
        annotations: {type: object, additionalProperties: {type: string}}
    RuleFile:
      type: object
      required: [name, groups]
      properties:
        name: {type: string}
        groups:
          type: array
          items:
            type: object
            required: [name, interval, rules]
            properties:
              name: {type: string}
              interval: {type: number, format: double, description: Seconds}
              rules: {type: integer, description: The number of rules}
    Tags: {type: object, additionalProperties: {type: string}}
    DeletionPreview:
      type: object
      required: [selectors]
      properties:
        from: {type: string, format: date-time, description: Absent if the range has no start}
        to: {type: string, format: date-time, description: Absent if the range has no end}
        selectors:
          type: array
          items:
            type: object
            required: [selector, series, samples, exact, metrics]
            properties:
              selector: {type: string, description: "The selector as it was understood, in PromQL"}
              series: {type: integer}
              samples: {type: integer}
              exact: {type: boolean, description: If false the counts are lower bounds}
              metrics:
                type: array
                items:
                  type: object
                  required: [name, series, samples]
                  properties: {name: {type: string}, series: {type: integer}, samples: {type: integer}}
    Silence:
      type: object
      required: [matchers, startsAt, endsAt, createdBy, comment]
      properties:
        id: {type: string, description: Set it to update a silence}
        status: {type: object, readOnly: true, properties: {state: {type: string, enum: [active, pending, expired]}}}
        updatedAt: {type: string, format: date-time, readOnly: true}
        matchers:
          type: array
          minItems: 1
          items:
            type: object
            required: [name, value, isRegex]
            properties: {name: {type: string}, value: {type: string}, isRegex: {type: boolean}, isEqual: {type: boolean, default: true}}
        startsAt: {type: string, format: date-time}
        endsAt: {type: string, format: date-time}
        createdBy: {type: string}
        token: {type: string, readOnly: true, description: The name of the token that saved it last}
        comment: {type: string}
        annotations: {$ref: "#/components/schemas/Labels"}
    Labels: {type: object, additionalProperties: {type: string}}
    Receiver:
      type: object
      required: [name]
      properties: {name: {type: string}, labels: {$ref: "#/components/schemas/Labels"}}
    RoutedAlert:
      type: object
      required: [labels, annotations, startsAt, endsAt, updatedAt, fingerprint, receivers, status]
      properties:
        labels: {$ref: "#/components/schemas/Labels"}
        ruleLabels: {$ref: "#/components/schemas/Labels"}
        annotations: {$ref: "#/components/schemas/Labels"}
        startsAt: {type: string, format: date-time}
        endsAt: {type: string, format: date-time}
        updatedAt: {type: string, format: date-time}
        generatorURL: {type: string}
        fingerprint: {type: string}
        receivers: {type: array, items: {$ref: "#/components/schemas/Receiver"}}
        status:
          type: object
          required: [state, silencedBy, inhibitedBy, mutedBy]
          properties:
            state: {type: string, enum: [active, suppressed]}
            silencedBy: {$ref: "#/components/schemas/Names"}
            inhibitedBy: {$ref: "#/components/schemas/Names"}
            mutedBy: {$ref: "#/components/schemas/Names"}
    Names: {type: array, items: {type: string}}
    Role: {type: string, enum: [control, worker, embedded]}
    Verdict: {type: string, enum: [equal, different, incomplete]}
    NewSample:
      type: object
      description: >-
        The server also takes a Unix time as timestamp, and whole numbers, booleans and null as tags. This schema has
        one form of each, so that generated clients get plain types.
      required: [metric_name, value]
      additionalProperties: false
      properties:
        metric_name: {type: string, minLength: 1, maxLength: 4096}
        value: {type: number, format: double}
        timestamp: {type: string, format: date-time, description: Defaults to the time of receipt}
        id: {type: string, nullable: true, minLength: 1, maxLength: 128, description: An event counts once for its series and timestamp and this ID. A whole number is accepted too and stands for its digits}
        tags: {$ref: "#/components/schemas/Tags"}
    Sample:
      type: object
      required: [metric_name, value, timestamp]
      properties:
        metric_name: {type: string}
        value: {type: number, format: double}
        timestamp: {type: string, format: date-time}
        tags: {$ref: "#/components/schemas/Tags"}
        id: {type: string}
        added: &added {type: integer, description: This and the following counts come with an ID or a correction}
        present: &present {type: integer, description: Stored before}
        replaced: &replaced {type: integer, description: Stored in the place of others}
        overwritten: &overwritten {type: integer, description: The number of those others}
        unknown: &unknown {type: integer, description: "Added, present or replaced: a shard's response was lost, or the token may not read"}
        conflicts: &conflicts {type: integer, description: "Not stored, because their IDs have other values"}
    Stored:
      type: object
      required: [stored]
      properties:
        stored: {type: integer, description: By this request or before}
        added: *added
        present: *present
        replaced: *replaced
        overwritten: *overwritten
        unknown: *unknown
        conflicts: *conflicts
        errors:
          type: array
          items:
            type: object
            properties: {index: {type: integer}, id: {type: string}, reason: {type: string}}
    Aggregations:
      type: object
      description: By name; null if there are no samples
      additionalProperties: {type: number, format: double, nullable: true}
    Windows:
      type: array
      items:
        type: object
        required: [start, end, aggregations]
        properties:
          start: {type: string, format: date-time}
          end: {type: string, format: date-time}
          local_start: {type: string, format: date-time, description: "Only with timezone: start, with the offset of that zone"}
          partial: {type: boolean, description: "Only if the range cuts the window, it has not ended yet, or its rate depends on a late series"}
          aggregations: {$ref: "#/components/schemas/Aggregations"}
    Aggregate:
      type: object
      required: [metric]
      properties:
        metric: {type: string}
        truncated: {type: boolean, description: Only if limit has omitted groups}
        warnings: {type: array, items: {type: string}, description: Only if a tag by which the request selects is one that the metric does not have}
        held_share: {type: number, format: double, description: "Only with time_avg, integral or duration: the share of their time that lies after the last samples of series"}
        aggregations: {$ref: "#/components/schemas/Aggregations"}
        window: {type: string}
        windows: {$ref: "#/components/schemas/Windows"}
        groups:
          type: array
          items:
            type: object
            required: [tags]
            properties:
              tags: {$ref: "#/components/schemas/Tags"}
              aggregations: {$ref: "#/components/schemas/Aggregations"}
              windows: {$ref: "#/components/schemas/Windows"}
    Retention:
      type: object
      required: [default]
      properties:
        default: {type: string, description: "30d, or 0 to keep everything"}
        size: {type: string, description: "The limit for the data of each node, such as 100GiB; missing or 0 for none"}
        size_cutoff: {type: string, format: date-time, description: Older samples have expired because of size; ignored in requests}
        rules:
          type: array
          description: The first rule whose pattern matches the metric applies
          items:
            type: object
            required: [metric, keep]
            properties: {metric: {type: string}, keep: {type: string}}
    Query:
      type: object
      required: [id, node, route, query, started, duration_ms]
      properties:
        id: {type: string}
        node: {type: string}
        route: {type: string}
        query: {type: string, description: Empty if another client sent the query and the token is not admin}
        span: {type: string}
        started: {type: string, format: date-time}
        duration_ms: {type: integer}
        samples_read: {type: integer}
        code: {type: string, description: "The error code, if the query failed"}
        caller: {type: string, description: The name of the token that sent the query}
    Expiring:
      type: object
      required: [cluster_time, retention_time, samples, exact, spans]
      properties:
        cluster_time: {type: string, format: date-time, description: The time on the cluster's clocks}
        retention_time: {type: string, format: date-time, description: The time that retention uses until the clocks are confirmed}
        samples: {type: integer}
        exact: {type: boolean, description: "If false, there are more samples than could be counted in time"}
        estimated: {type: boolean, description: "A size limit applies, which may take more or fewer days than shown"}
        over_size:
          type: object
          description: The days that are estimated not to fit the size limit
          required: [first, last]
          properties: {first: {type: string}, last: {type: string}}
        spans:
          type: array
          items:
            type: object
            required: [metric, keep, from, to, samples]
            properties:
              metric: {type: string, description: The pattern of a rule; the last span covers all other metrics}
              keep: {type: string}
              from: {type: string, format: date-time}
              to: {type: string, format: date-time, description: Samples at this time are kept}
              samples: {type: integer}
              metrics:
                type: array
                description: The metrics that lose samples, in descending order of loss
                items:
                  type: object
                  required: [name, samples]
                  properties:
                    name: {type: string}
                    samples: {type: integer}
        unmatched_rules: {type: array, items: {type: string}, description: The patterns of the rules that apply to no metric}
        hidden_rules:
          type: array
          description: Rules that would keep metrics longer than the earlier rule that applies to them
          items:
            type: object
            required: [rule, by, metrics]
            properties:
              rule: {type: string, description: The pattern of the later rule}
              by: {type: string, description: The pattern of the rule that applies}
              metrics: {type: array, items: {type: string}}
    Health:
      type: object
      required: [status, message, node_id, role, shards, under_replicated]
      properties:
        status: {type: string, enum: [healthy, degraded, starting, stopping]}
        message: {type: string}
        node_id: {type: string}
        role: {$ref: "#/components/schemas/Role"}
        version: {type: string}
        cluster_id: {type: string}
        shards: {type: integer}
        under_replicated: {type: integer, description: Shards with too few replicas}
        impeded_shards: {type: array, items: {type: integer}}
        problems:
          type: array
          items:
            type: object
            required: [code, message, since]
            properties: {code: {type: string}, message: {type: string}, since: {type: string, format: date-time}}
        time: {type: string, format: date-time, description: "The cluster time, used for samples without a timestamp and for relative times such as from=-1h"}
    Replica:
      type: object
      required: [id, node]
      properties:
        id: {type: integer}
        node: {type: string}
        role: {type: string, enum: [voter, learner, departing], description: A learner does not vote yet; a departing one is being removed}
        term: {type: integer, description: This field and the following ones are omitted if the node has not reported}
        commit: {type: integer, description: The replica's commit index}
        applied: {type: integer, description: The replica's applied index}
        lag: {type: integer, description: The number of log entries that the replica is behind}
    Cluster:
      type: object
      required: [cluster_id, epoch, format_level, mixed_versions, retention, nodes, meta, shards]
      properties:
        cluster_id: {type: string}
        epoch: {type: integer, description: "The epoch of the cluster state; it increases with each change of nodes, replicas or retention"}
        format_level: {type: integer, description: The formats that the cluster writes; POST /cluster/upgrade raises it}
        mixed_versions: {type: boolean, description: Whether nodes run different versions}
        retention: {$ref: "#/components/schemas/Retention"}
        nodes:
          type: array
          items:
            type: object
            required: [id, role, address, state, last_heard_ms, disk_free_bytes]
            properties:
              id: {type: string}
              role: {$ref: "#/components/schemas/Role"}
              address: {type: string, description: Where other nodes reach it}
              state:
                type: string
                enum: [alive, silent, draining, unknown]
                description: >-
                  silent means that the node has not reported recently, draining that it is being removed. While the meta group
                  has no leader, the state shows whether the node that serves the request can reach it
              last_heard_ms: {type: integer, nullable: true, description: The time since its last report}
              disk_free_bytes:
                type: integer
                nullable: true
                description: Free space on the disk of its DATA_DIR, from its last report; null before that, and with STORAGE=memory
              clock_offset_ms: {type: integer, description: "Positive if its clock is ahead of the cluster time, which is the median of all clocks; omitted if unknown"}
              version: {type: string, description: "The program version, from its last report"}
              makes_backups: {type: boolean, description: "True if it has reported a schedule of backups; otherwise omitted"}
              cut_from: {type: array, items: {type: string}, description: "The live nodes to which it has no working link; omitted if there are none"}
              disk_failed: {type: boolean, description: "True if its disk has stalled or is much slower than the others; otherwise omitted"}
              hung: {type: boolean, description: "True if a step other than maintenance is overdue on it; otherwise omitted"}
              sealed:
                type: object
                description: Its sealed files and the work on them, from its last report; omitted if there are neither
                required: [files, bytes, scrubbed_bytes, seal_backlog_bytes, erase_backlog_bytes]
                properties:
                  files: {type: integer}
                  bytes: {type: integer}
                  scrubbed_bytes: {type: integer, description: The part whose checksum the node has checked since its start}
                  seal_backlog_bytes: {type: integer, description: "What is due to be sealed, which includes the conversion after an upgrade"}
                  erase_backlog_bytes: {type: integer, description: The size of the sealed files that still hold deleted samples}
              problems:
                type: object
                additionalProperties: {type: string}
                description: The messages of the problems that degrade its /health, by code, cut to 1 KiB; omitted if none are known
        meta:
          type: object
          description: The Raft group that stores the cluster state
          required: [leader, members]
          properties: {leader: {type: string, nullable: true}, members: {type: array, items: {$ref: "#/components/schemas/Replica"}}}
        shards:
          type: array
          items:
            type: object
            required: [shard, leader, epoch, settled, replicas]
            properties:
              shard: {type: integer}
              leader: {type: string, nullable: true, description: The node that leads it; null if none is known}
              epoch: {type: integer, description: The epoch of the shard's placement}
              settled: {type: boolean, description: Whether Raft has applied the placement}
              replicas: {type: array, items: {$ref: "#/components/schemas/Replica"}}
    PrometheusAnswer:
      type: object
      required: [status, data]
      properties:
        status: {type: string, enum: [success]}
        data: {}
        warnings: {$ref: "#/components/schemas/Names"}
        infos: {$ref: "#/components/schemas/Names"}
    PrometheusError:
      type: object
      required: [status, errorType, error]
      additionalProperties: true
      properties: {status: {type: string, enum: [error]}, errorType: {type: string}, error: {type: string}}
