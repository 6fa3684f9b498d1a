//go:build !nosdplugins

package main

import _ "github.com/raftmetrics/raftmetrics/adapters/promconfig/plugins" // Kubernetes, Docker and Consul
