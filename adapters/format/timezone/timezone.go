// Package timezone loads time zones with DuckDB's rules, so that a local day is the same in SQL and in everything that
// Go computes, whatever the machine's zone files say.
package timezone

import (
	_ "embed"
	"encoding/binary"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"time"
	_ "time/tzdata" // for names that DuckDB lacks, and for libraries, on machines without zone files; 450 KB
)

// zonesFile is generated from DuckDB by TestZonesEqualDuckDB. A line has these fields, separated by spaces:
//
//	names          separated by commas
//	rule           a POSIX TZ string for the times after the last transition, or - if that lasts
//	types          OFFSET:ABBREVIATION, separated by commas; the first applies before all transitions
//	transitions    any number of TIME:TYPE, in Unix seconds and with the index of a type
//
//go:embed zones.txt
var zonesFile string

const noRule = "-"

// definitions has the fields after the names, by each name.
var definitions = sync.OnceValue(func() map[string]string {
	all := map[string]string{}
	for line := range strings.Lines(zonesFile) {
		if strings.HasPrefix(line, "#") {
			continue
		}
		names, definition, _ := strings.Cut(line, " ")
		for name := range strings.SplitSeq(names, ",") {
			all[name] = definition
		}
	}
	return all
})

// IsBuiltIn reports whether Load has DuckDB's rules for a name in exactly this spelling.
func IsBuiltIn(name string) bool { return definitions()[name] != "" }

// Load is time.LoadLocation with DuckDB's rules. A name that DuckDB lacks is left to the machine, since SQL cannot
// contradict it.
func Load(name string) (*time.Location, error) {
	// Some machines have each zone again in these folders.
	definition := definitions()[strings.TrimPrefix(strings.TrimPrefix(name, "posix/"), "right/")]
	if definition == "" || name == "UTC" {
		return time.LoadLocation(name)
	}
	return locationOf(name, definition)
}

func locationOf(name, definition string) (*time.Location, error) {
	data, err := tzif(strings.Fields(definition))
	if err != nil {
		return nil, fmt.Errorf("read the time zone %s: %w", name, err)
	}
	return time.LoadLocationFromTZData(name, data)
}

// tzif returns the fields of a definition in the format of RFC 9636, version 2.
func tzif(fields []string) (data []byte, err error) {
	rule, types, transitions := fields[0], strings.Split(fields[1], ","), fields[2:]
	number := func(text string) int64 {
		n, invalid := strconv.ParseInt(text, 10, 64)
		err = errors.Join(err, invalid)
		return n
	}
	var times, indexes, records, abbreviations []byte
	for _, transition := range transitions {
		at, index, _ := strings.Cut(transition, ":")
		times = binary.BigEndian.AppendUint64(times, uint64(number(at)))
		indexes = append(indexes, byte(number(index)))
	}
	for _, localType := range types {
		offset, abbreviation, _ := strings.Cut(localType, ":")
		const isDST = 0 // nothing asks
		records = append(
			binary.BigEndian.AppendUint32(records, uint32(number(offset))),
			isDST,
			byte(len(abbreviations)),
		)
		abbreviations = append(append(abbreviations, abbreviation...), 0)
	}
	data = appendHeader(nil, 0, 0, 0) // of the data for version 1
	data = appendHeader(data, len(transitions), len(types), len(abbreviations))
	for _, part := range [][]byte{times, indexes, records, abbreviations} {
		data = append(data, part...)
	}
	if rule != noRule {
		data = append(data, "\n"+rule+"\n"...)
	}
	return data, err
}

func appendHeader(data []byte, transitions, types, abbreviationBytes int) []byte {
	const unusedBytes = 15 + 3*4 // reserved, and the numbers of indicators and leap seconds
	data = append(append(data, "TZif2"...), make([]byte, unusedBytes)...)
	for _, count := range []int{transitions, types, abbreviationBytes} {
		data = binary.BigEndian.AppendUint32(data, uint32(count))
	}
	return data
}
