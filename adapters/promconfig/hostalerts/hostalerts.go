// Package hostalerts holds the rules for hosts with node_exporter, which the console and the command line install.
package hostalerts

import _ "embed" // for the rules

// Name is the name of their rule file in a cluster.
const Name = "host-alerts"

// Rules is the rule file.
//
//go:embed hostalerts.yml
var Rules string

// Watched is a query with a series for each host that the rules watch, also if it is down.
const Watched = `group by (instance) (node_uname_info or ALERTS{alertname="HostDown"}` +
	` or (up == 0 and on (job) present_over_time(node_uname_info[1d])` +
	` unless on (job, instance) last_over_time(instance:is_host[15m]) == 0))`
