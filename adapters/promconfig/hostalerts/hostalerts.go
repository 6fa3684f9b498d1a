// Package hostalerts holds the rules for hosts with node_exporter, which the console and the command line install.
package hostalerts

import _ "embed" // for the rules

// Name is the name of their rule file in a cluster.
const Name = "host-alerts"

// Rules is the rule file.
//
//go:embed hostalerts.yml
var Rules string
