// Package demodata embeds two weeks of real metrics of cloud servers from the Numenta Anomaly Benchmark. The file
// LICENSE applies to this data.
package demodata

import (
	"embed"
	"encoding/csv"
	"fmt"
	"strconv"
	"strings"
	"time"
)

//go:embed *.csv
var files embed.FS

// DashboardName is the name in Dashboard.
const DashboardName = "Demo"

// Dashboard shows the series. It is a readable export.
//
//go:embed dashboard.json
var Dashboard string

// Series is one metric of one server.
type Series struct {
	Metric   string // begins with "demo_"
	Service  string // the kind of server, such as ec2
	Instance string
	Points   []Point // sorted by time
}

// Point is a value at a time.
type Point struct {
	At    time.Time
	Value float64
}

// Load reads all series.
func Load() ([]Series, error) {
	entries, err := files.ReadDir(".")
	if err != nil {
		return nil, err
	}
	all := make([]Series, len(entries))
	for i, e := range entries {
		if all[i], err = load(e.Name()); err != nil {
			return nil, fmt.Errorf("read %s: %w", e.Name(), err)
		}
	}
	return all, nil
}

// load reads a file called <service>_<metric>_<instance>.csv.
func load(name string) (s Series, err error) {
	service, rest, _ := strings.Cut(strings.TrimSuffix(name, ".csv"), "_")
	cut := strings.LastIndexByte(rest, '_')
	s = Series{Metric: "demo_" + rest[:cut], Service: service, Instance: rest[cut+1:]}
	file, err := files.Open(name)
	if err != nil {
		return s, err
	}
	defer func() { _ = file.Close() }() // it is in memory
	rows, err := csv.NewReader(file).ReadAll()
	if err != nil {
		return s, err
	}
	for _, row := range rows[1:] {
		var p Point
		if p.At, err = time.Parse(time.DateTime, row[0]); err != nil {
			return s, err
		}
		if p.Value, err = strconv.ParseFloat(row[1], 64); err != nil {
			return s, err
		}
		s.Points = append(s.Points, p)
	}
	return s, nil
}
