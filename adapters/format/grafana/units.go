package grafana

import (
	"regexp"
	"strconv"
	"strings"
)

// plainNumber is the unit of a panel without one. The console would otherwise infer a unit from the metric's name.
const plainNumber = "number"

// units maps Grafana's units to those of the console's unit.js. "si:" takes prefixes such as k and M, and "suffix:"
// follows the number as it is. A factor converts values to the unit after it.
var units = map[string]string{
	"": plainNumber, "none": plainNumber, "short": plainNumber, "sishort": plainNumber, "locale": plainNumber,
	"sci": plainNumber, "string": plainNumber,
	"percent": "percent", "percentunit": "ratio",

	"ms": "milliseconds", "dtdurationms": "milliseconds", "clockms": "milliseconds",
	"s": "seconds", "dtdurations": "seconds", "dthms": "seconds", "dtdhms": "seconds", "clocks": "seconds",
	"ns": "1e-9*seconds", "µs": "1e-6*seconds", "m": "60*seconds", "h": "3600*seconds", "d": "86400*seconds",

	"bytes": "bytes", "kbytes": "1024*bytes", "mbytes": "1048576*bytes", "gbytes": "1073741824*bytes",
	"decbytes": "si:B", "deckbytes": "1e3*si:B", "decmbytes": "1e6*si:B", "decgbytes": "1e9*si:B",
	"bits": "si:b", "decbits": "si:b",
	"binBps": "bytespersecond", "KiBs": "1024*bytespersecond", "MiBs": "1048576*bytespersecond",
	"Bps": "si:B/s", "KBs": "1e3*si:B/s", "MBs": "1e6*si:B/s",
	"bps": "si:b/s", "binbps": "si:b/s", "Kbits": "1e3*si:b/s", "Mbits": "1e6*si:b/s", "Gbits": "1e9*si:b/s",

	"cps": "persecond", "ops": "suffix:ops/s", "reqps": "suffix:req/s", "rps": "suffix:rd/s", "wps": "suffix:wr/s",
	"iops": "suffix:io/s", "eps": "suffix:evt/s", "mps": "suffix:msg/s", "recps": "suffix:rec/s",
	"rowsps": "suffix:rows/s", "pps": "suffix:p/s",
	"cpm": "suffix:/min", "opm": "suffix:ops/min", "reqpm": "suffix:req/min", "rpm": "suffix:rd/min",
	"wpm": "suffix:wr/min",

	"hertz": "si:Hz", "rothz": "si:Hz", "rotrpm": "suffix:rpm",
	"celsius": "suffix:°C", "fahrenheit": "suffix:°F", "kelvin": "suffix:K", "humidity": "suffix:%H",
	"watt": "si:W", "kwatt": "1e3*si:W", "watth": "si:Wh", "kwatth": "1e3*si:Wh", "joule": "si:J",
	"volt": "si:V", "amp": "si:A", "dB": "suffix:dB", "dBm": "suffix:dBm", "ppm": "suffix:ppm",
	"currencyUSD": "suffix:USD", "currencyEUR": "suffix:EUR", "currencyGBP": "suffix:GBP",
}

// booleans are the units that write one word for 0, and another for other values.
var booleans = map[string][2]string{
	"bool": {"False", "True"}, "bool_yes_no": {"No", "Yes"}, "bool_on_off": {"Off", "On"},
}

// customRate matches a unit such as "read/s". Grafana appends any unit that it does not know, but a plain word may be
// one of its own that is missing above.
var customRate = regexp.MustCompile(`^[\pL ]*/\pL+$`)

func unitOf(name string) (string, error) {
	kind, suffix, isCustom := strings.Cut(name, ":")
	switch {
	case units[name] != "":
		return units[name], nil
	case strings.HasPrefix(name, "dateTime"), isCustom && kind == "time":
		return "1e-3*timestamp", nil
	case isCustom && (kind == "suffix" || kind == "count"):
		return "suffix:" + strings.TrimSpace(suffix), nil
	case customRate.MatchString(name):
		return "suffix:" + name, nil
	}
	return "", unsupported("the unit %q", name)
}

// decimalsMax is that of Grafana's editor.
const decimalsMax = 15

// setUnit converts the unit and the decimals of a query. It returns its value mappings, which include those of a
// boolean unit.
func (q *query) setUnit() ([]mapping, error) {
	if decimals, ok := q.field["decimals"].number(); ok && decimals >= 0 {
		q.parameters.Set("decimals", strconv.Itoa(int(min(decimals, decimalsMax))))
	}
	mappings, err := mappingsOf(q.field["mappings"])
	if err != nil {
		return nil, err
	}
	name := q.field["unit"].text()
	if words, ok := booleans[name]; ok {
		mappings = append(mappings, mapping{From: new(0.0), To: new(0.0), Text: words[0]}, mapping{Text: words[1]})
		name = "none"
	}
	unit, err := unitOf(name)
	q.parameters.Set("unit", unit)
	return mappings, err
}
