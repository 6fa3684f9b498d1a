package commands

import (
	"bytes"

	"github.com/raftmetrics/raftmetrics/adapters/format/lineprotocol"
	"github.com/raftmetrics/raftmetrics/adapters/format/samplefile"
	"github.com/raftmetrics/raftmetrics/adapters/format/samplejson"
	"github.com/raftmetrics/raftmetrics/adapters/format/seriescache"
	"github.com/raftmetrics/raftmetrics/adapters/promconfig"
	"github.com/raftmetrics/raftmetrics/adapters/promconfig/rulefile"
	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// ServerDecoders returns the decoders of the HTTP API, so that import reads samples as the server does.
func ServerDecoders() Decoders {
	return Decoders{
		Rules: func(file string, text []byte) (_ []rule.Group, err error) {
			// Only the server knows which features it has enabled.
			parser := rulefile.Parser{
				Enabled: promconfig.Features{ExperimentalFunctions: true}, Cluster: cluster.ExperimentalRules.Level(),
			}
			if text, err = parser.Unwrap(file, text); err != nil {
				return nil, err
			}
			if err := parser.Check(file, text); err != nil {
				return nil, err
			}
			return parser.Parse(file, text)
		},
		JSON: func() (samplefile.Decoder, error) {
			cache, err := seriescache.New(seriescache.Config{})
			decoder := samplejson.NewDecoder(cache, nil)
			return func(text []byte) ([]metric.Observation, int, error) {
				decoder.Reset()
				samples, _, err := decoder.Decode(text)
				return samples, 0, err
			}, err
		},
		Influx: func(precision string) (samplefile.Decoder, error) {
			cache, err := lineprotocol.NewCache(seriescache.Config{})
			if err != nil {
				return nil, err
			}
			options := lineprotocol.Options{Assumed: precision == ""}
			if options.Precision, err = lineprotocol.ParsePrecision(precision); err != nil {
				return nil, err
			}
			decoder := lineprotocol.NewDecoder(cache, nil)
			return func(text []byte) ([]metric.Observation, int, error) {
				decoder.Reset()
				samples, skipped, err := decoder.Decode(bytes.NewReader(text), options)
				return samples, skipped.Fields, err
			}, nil
		},
	}
}
