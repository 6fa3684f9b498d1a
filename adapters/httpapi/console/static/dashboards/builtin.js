// The dashboards that appear by themselves once their metrics exist. They have the form of saved ones.

function chart(title, promql, options = {}) {
  const parameters = new URLSearchParams({ mode: "promql", promql, legend: "{{instance}}", ...options });
  return { title, questions: parameters.toString() };
}

const hostChart = (title, promql, options) => chart(title, promql, { legend: "{{__host__}}", ...options });
const instant = (view) => (title, promql, unit = "number", thresholds = "") =>
  chart(title, promql, { view, unit, legend: "", ...(thresholds && { thresholds }) });
const stat = instant("stat");
const table = instant("table");
const failures = (title, promql, level = "critical") => stat(title, promql, "number", `ok,1:${level}`);

export const nearlyFull = "0.9:warning"; // as in the host alerts
const day = 86400;
const expiresSoon = `critical,${3 * day}:warning,${14 * day}:none`;

const chosen = `instance=~"$instance"`;
const of = (metric, ...matchers) => `${metric}{${[chosen, ...matchers].join(", ")}}`;
const rate = (...selector) => `rate(${of(...selector)}[$__rate_interval])`;
// A gauge that is read once a step would hide short peaks in a long time range.
const peak = (metric) => `max_over_time(${of(metric)}[$__rate_interval])`;
const perInstance = (expression) => `sum by (instance) (${expression})`;
const instanceOf = (match) => [{ name: "instance", label: "instance", match }];

// A target that is down has only up, so its job tells what it is. The whole job may be down throughout the time range.
function upOfTargetsWith(metric) {
  const jobs = `present_over_time(${metric}[$__range]) or present_over_time(${metric}[1d])`;
  const others = `${of("up")} == 1 unless on (job, instance) ${of(metric)}`;
  return `(${of("up")} and on (job) (${jobs}) unless (${others}))`;
}

const countIf = (expression, value) => `sum(${expression} == bool ${value})`;

const filesystems = `fstype!~"tmpfs|ramfs|overlay|squashfs|erofs|iso9660"`;
const [size, free, avail] = ["size", "free", "avail"].map((name) => of(`node_filesystem_${name}_bytes`, filesystems));
// As in df, reserved blocks are neither used nor available. They count as used if relabeling drops the free bytes.
const used = `(${size} - (${free} or ${avail}))`;
const filesystemUsed = `max by (instance, mountpoint) (${used} / (${used} + ${avail} > 0))`;
// What is stacked on disks and interfaces, such as RAID, bonds, bridges and VLANs (eth0.7), would count twice.
const disks = `device!~"(loop|z?ram|dm-|md).*"`;
const interfaces = `device!~"lo|.+[.].+|(bond|br|virbr|vmbr|vlan|veth|vnet|tap|tun|ifb|docker|cni|cali|lxc).*"`;
// Not 1 - rate(idle): rates fall where a series starts or ends, so a host that goes down would seem to be overloaded.
const cpuTime = (...matchers) => perInstance(rate("node_cpu_seconds_total", ...matchers));
const cpuBusy = `1 - ${cpuTime(`mode="idle"`)} / ${cpuTime()}`;
const busyByMode = `sum by (mode) (${rate("node_cpu_seconds_total", `mode!="idle"`)})`;
const cpuByMode = `${busyByMode} / on () group_left sum(${rate("node_cpu_seconds_total")})`;
const swapTotal = of("node_memory_SwapTotal_bytes");
const swapUsed = `(${swapTotal} - ${of("node_memory_SwapFree_bytes")}) / clamp_min(${swapTotal}, 1)`; // 0 without swap
// The share of the time in which some task waited for a resource.
const pressure = (resource) => rate(`node_pressure_${resource}_waiting_seconds_total`);
const leastAvailable = `min_over_time(${of("node_memory_MemAvailable_bytes")}[$__rate_interval])`;

// hostUsage has the columns of the table of hosts.
export const hostUsage = {
  cpu: cpuBusy,
  memory: `max by (instance) (1 - ${of("node_memory_MemAvailable_bytes")} / ${of("node_memory_MemTotal_bytes")})`,
  disk: `topk by (instance) (1, ${filesystemUsed})`,
};

const hosts = {
  name: "Hosts",
  needs: "node_uname_info",
  variables: instanceOf("node_uname_info"),
  charts: [
    stat("Hosts up", countIf(upOfTargetsWith("node_uname_info"), 1)),
    failures("Hosts down", countIf(upOfTargetsWith("node_uname_info"), 0)),
    stat("CPU cores", `count(${of("node_cpu_seconds_total", `mode="idle"`)})`),
    stat("Memory", `sum(${of("node_memory_MemTotal_bytes")})`, "bytes"),
    stat("Shortest uptime", `min(time() - ${of("node_boot_time_seconds")})`, "seconds"),
    chart("Hosts", of("node_uname_info"), { view: "hosts" }),
    hostChart("CPU busy", cpuBusy, { unit: "ratio" }),
    chart("CPU by mode", cpuByMode, { unit: "ratio", legend: "{{mode}}", stack: "1" }),
    hostChart("Memory used, peak", `1 - ${leastAvailable} / ${peak("node_memory_MemTotal_bytes")}`,
      { unit: "ratio", thresholds: nearlyFull }),
    hostChart("1-minute load average, peak", peak("node_load1")),
    hostChart("Swap used", swapUsed, { unit: "ratio" }),
    chart("Filesystem used", filesystemUsed,
      { unit: "ratio", legend: "{{__host__}} {{mountpoint}}", thresholds: nearlyFull }),
    hostChart("Disk reads", perInstance(rate("node_disk_read_bytes_total", disks)), { unit: "bytespersecond" }),
    hostChart("Disk writes", perInstance(rate("node_disk_written_bytes_total", disks)), { unit: "bytespersecond" }),
    hostChart("Network received", perInstance(rate("node_network_receive_bytes_total", interfaces)),
      { unit: "bytespersecond" }),
    hostChart("Network sent", perInstance(rate("node_network_transmit_bytes_total", interfaces)),
      { unit: "bytespersecond" }),
    hostChart("Busiest disk", `max by (instance) (${rate("node_disk_io_time_seconds_total", disks)})`,
      { unit: "ratio" }),
    hostChart("CPU pressure", pressure("cpu"), { unit: "ratio" }),
    hostChart("Memory pressure", pressure("memory"), { unit: "ratio" }),
    hostChart("I/O pressure", pressure("io"), { unit: "ratio" }),
    table("Fullest filesystems", `topk(10, ${filesystemUsed})`, "ratio", nearlyFull),
  ],
};

const certificateExpiry = `${of("probe_ssl_earliest_cert_expiry")} - time()`;
const probeLegend = "{{instance}} {{job}}"; // jobs probe the same target in different ways

const probes = {
  name: "Probes",
  needs: "probe_success",
  variables: instanceOf("probe_success"),
  charts: [
    stat("Succeeding", countIf(of("probe_success"), 1)),
    failures("Failing", countIf(of("probe_success"), 0)),
    failures("Not probed", countIf(upOfTargetsWith("probe_success"), 0), "warning"), // the exporter is down or too slow
    stat("Slowest", `max(${of("probe_duration_seconds")})`, "seconds"),
    stat("Certificate expires in", `min(${certificateExpiry})`, "seconds", expiresSoon),
    chart("Success", `avg_over_time(${of("probe_success")}[$__rate_interval])`, { unit: "ratio", legend: probeLegend }),
    chart("Duration, peak", peak("probe_duration_seconds"), { unit: "seconds", legend: probeLegend }),
    table("Availability in this time range", `avg_over_time(${of("probe_success")}[$__range])`, "ratio"),
    table("Certificates expire in", certificateExpiry, "seconds", expiresSoon),
  ],
};

const requests = (...matchers) => rate("raftmetrics_http_requests_total", ...matchers);
const p99 = (by, histogram) => `histogram_quantile(0.99, sum by (${by}, le) (${rate(`${histogram}_bucket`)}))`;
const ofNodes = (expression) => `${expression} and on (job, instance) raftmetrics_build_info`;
const scraped = "sum_over_time(scrape_samples_post_metric_relabeling[$__rate_interval])";
const activeSeries = `sum(max by (job, shard) (${of("raftmetrics_shard_series")}))`;

const cluster = {
  name: "Cluster",
  needs: "raftmetrics_build_info",
  variables: instanceOf("raftmetrics_build_info"),
  charts: [
    stat("Nodes alive", `max(${of("raftmetrics_nodes", `state="alive"`)})`),
    failures("Shards unavailable", countIf("max by (job, shard) (raftmetrics_shard_serving)", 0)),
    failures("Shards under-replicated", `max(${of("raftmetrics_under_replicated_shards")})`, "warning"),
    stat("Active series", activeSeries),
    stat("Least free disk", `min(${of("raftmetrics_disk_free_bytes")})`, "bytes"),
    chart("Samples scraped, all nodes", `sum by (job) (${scraped}) / $__rate_interval_s`,
      { unit: "persecond", legend: "{{job}}", stack: "1" }),
    chart("Samples written by clients", perInstance(rate("raftmetrics_samples_recorded_total")),
      { unit: "persecond" }),
    chart("Active series", activeSeries, { legend: "series" }),
    chart("Failed requests", `sum by (status, code) (${requests(`status=~"4..|5.."`)})`,
      { unit: "persecond", legend: "{{status}} {{code}}", stack: "1" }),
    chart("Request latency, p99", p99("route", "raftmetrics_http_request_duration_seconds"),
      { unit: "seconds", legend: "{{route}}" }),
    chart("WAL fsync, p99", p99("instance", "raftmetrics_replication_log_sync_seconds"), { unit: "seconds" }),
    chart("Entries committed but not applied",
      perInstance(`${of("raftmetrics_shard_committed_index")} - ${of("raftmetrics_shard_applied_index")}`)),
    chart("CPU cores used", ofNodes(rate("process_cpu_seconds_total")), { unit: "number" }),
    chart("Resident memory", ofNodes(of("process_resident_memory_bytes")), { unit: "bytes" }),
    chart("Data on disk", perInstance(of("raftmetrics_data_bytes")), { unit: "bytes" }),
    chart("Free disk", of("raftmetrics_disk_free_bytes"), { unit: "bytes" }),
  ],
};

// builtIn lists them. A dashboard applies if the metric that it needs exists.
export const builtIn = [hosts, probes, cluster];
