// Package plugins adds Prometheus' service discovery for Kubernetes, Docker and Consul to a program that imports it.
//
// Their clients take minutes to compile, so only package main imports it, unless the build has the tag nosdplugins.
package plugins

import (
	_ "github.com/prometheus/prometheus/discovery/consul"     // for consul_sd_configs
	_ "github.com/prometheus/prometheus/discovery/kubernetes" // for kubernetes_sd_configs
	_ "github.com/prometheus/prometheus/discovery/moby"       // for docker_sd_configs and dockerswarm_sd_configs
)
