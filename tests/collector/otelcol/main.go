// Command otelcol is an OpenTelemetry Collector with only the components of deploy/otel-collector.yml and the receiver
// for StatsD. It is a module of its own, so that its dependencies stay out of the product's.
package main

import (
	"context"
	"errors"
	"os"

	"github.com/open-telemetry/opentelemetry-collector-contrib/processor/resourceprocessor"
	"github.com/open-telemetry/opentelemetry-collector-contrib/receiver/hostmetricsreceiver"
	"github.com/open-telemetry/opentelemetry-collector-contrib/receiver/statsdreceiver"
	"go.opentelemetry.io/collector/component"
	"go.opentelemetry.io/collector/confmap"
	"go.opentelemetry.io/collector/confmap/provider/envprovider"
	"go.opentelemetry.io/collector/confmap/provider/fileprovider"
	"go.opentelemetry.io/collector/exporter/otlphttpexporter"
	"go.opentelemetry.io/collector/otelcol"
	"go.opentelemetry.io/collector/receiver/otlpreceiver"
	"go.opentelemetry.io/collector/service/telemetry"
	"go.uber.org/zap"
)

func main() {
	settings := otelcol.CollectorSettings{BuildInfo: component.NewDefaultBuildInfo(), Factories: factories}
	settings.ConfigProviderSettings.ResolverSettings.ProviderFactories = []confmap.ProviderFactory{
		fileprovider.NewFactory(), envprovider.NewFactory(),
	}
	if err := otelcol.NewCommand(settings).Execute(); err != nil {
		os.Exit(1) // The command has printed the error.
	}
}

func factories() (otelcol.Factories, error) {
	receivers, receiversErr := otelcol.MakeFactoryMap(
		otlpreceiver.NewFactory(), hostmetricsreceiver.NewFactory(), statsdreceiver.NewFactory(),
	)
	processors, processorsErr := otelcol.MakeFactoryMap(resourceprocessor.NewFactory())
	exporters, exportersErr := otelcol.MakeFactoryMap(otlphttpexporter.NewFactory())
	// The standard telemetry would serve the Collector's own metrics on a fixed port.
	onlyLogs := telemetry.NewFactory(func() component.Config { return &struct{}{} }, telemetry.WithCreateLogger(logger))
	all := otelcol.Factories{Receivers: receivers, Processors: processors, Exporters: exporters, Telemetry: onlyLogs}
	return all, errors.Join(receiversErr, processorsErr, exportersErr)
}

func logger(context.Context, telemetry.LoggerSettings, component.Config) (*zap.Logger, component.ShutdownFunc, error) {
	l, err := zap.NewProduction()
	return l, nil, err
}
