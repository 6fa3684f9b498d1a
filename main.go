// Command raftmetrics is a replicated metrics store.
package main

import (
	_ "embed" // for alerts
	"os"
	"os/signal"
	"syscall"

	"github.com/raftmetrics/raftmetrics/bootstrap"
)

//go:embed deploy/alerts.yml
var alerts []byte

func main() {
	signals := make(chan os.Signal, 2)
	signal.Notify(signals, os.Interrupt, syscall.SIGTERM)
	ctx := bootstrap.StopOn(signals, os.Exit)
	os.Exit(bootstrap.Run(ctx, os.Args[1:], os.Getenv, alerts, os.Stdout, os.Stderr))
}
