package samplefile

import (
	"github.com/raftmetrics/raftmetrics/adapters/format/lineprotocol"
	"github.com/raftmetrics/raftmetrics/adapters/format/samplejson"
	"github.com/raftmetrics/raftmetrics/adapters/format/seriescache"
)

// Decoders are those of the HTTP API, so that files are read as the server would. Only one File may be read at a time.
type Decoders struct {
	objects *samplejson.Decoder
	lines   *lineprotocol.Decoder
	options lineprotocol.Options
}

// NewDecoders takes the unit of line protocol's timestamps, or "" to tell it by their magnitude.
func NewDecoders(precision string) (Decoders, error) {
	unit, err := lineprotocol.ParsePrecision(precision)
	if err != nil {
		return Decoders{}, err
	}
	series, err := seriescache.New(seriescache.Config{})
	if err != nil {
		return Decoders{}, err
	}
	groups, err := lineprotocol.NewCache(seriescache.Config{})
	return Decoders{
		objects: samplejson.NewDecoder(series, nil), lines: lineprotocol.NewDecoder(groups, nil),
		options: lineprotocol.Options{Precision: unit, Assumed: precision == ""},
	}, err
}
