package otlp

import (
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"strconv"
	"strings"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/raftmetrics/raftmetrics/domain/fault"
)

const (
	// PartsMax bounds the nested messages in a resource, each of which takes memory however short it is.
	PartsMax = 1_000_000
	// NumbersMax bounds the bucket counts and bounds in a resource. In JSON all other values count too.
	NumbersMax = 8 * PartsMax
	// PointsMax bounds the data points in a body. In JSON all other objects count too.
	PointsMax = 4 * PartsMax
	// resourcesMax bounds the resources in a body.
	resourcesMax = PartsMax
	// depthMax bounds the nesting of messages. Attributes may contain lists of lists.
	depthMax = 100
)

// ErrTooManyParts is returned for a body that exceeds one of these limits.
var ErrTooManyParts = fault.Newf(fault.TooLarge, "too_many_parts",
	"a resource in the body has more than %d data points and attributes or %d buckets, "+
		"or the body has more than %d data points; send them in parts", PartsMax, NumbersMax, PointsMax).
	WithDetail("limit", PartsMax)

var errMalformed = fault.New(fault.Invalid, "invalid_metrics",
	"the body is not a valid ExportMetricsServiceRequest of its Content-Type")

// split returns each resource of a body as an encoded ResourceMetrics, and checks how much memory decoding it will
// take.
func (s *scanner) split(body []byte, asJSON bool) ([][]byte, error) {
	if asJSON {
		if err := s.json(body); err != nil {
			return nil, err
		}
		return splitJSON(body)
	}
	resources, err := splitMessage(body)
	if err != nil {
		return nil, err
	}
	for _, data := range resources {
		s.endResource()
		if err := s.message(resourceSchema(), data, 0); err != nil {
			return nil, err
		}
	}
	return resources, nil
}

func splitJSON(body []byte) (resources [][]byte, err error) {
	var request struct {
		Camel []json.RawMessage `json:"resourceMetrics"`
		Snake []json.RawMessage `json:"resource_metrics"`
	}
	if err := json.Unmarshal(body, &request); err != nil {
		return nil, errMalformed.WithCause(err)
	}
	for _, data := range append(request.Camel, request.Snake...) {
		resources = append(resources, data)
	}
	return resources, nil
}

func splitMessage(body []byte) (resources [][]byte, err error) {
	f := fields{data: body}
	for f.next() {
		if f.tag != 1<<3|asBytes {
			continue
		}
		if len(resources) == resourcesMax {
			return nil, ErrTooManyParts
		}
		resources = append(resources, f.content())
	}
	if f.isMalformed() {
		return nil, errMalformed
	}
	return resources, nil
}

// hexOf returns an ID in hexadecimal. OTLP's JSON uses hexadecimal where protobuf JSON normally uses base64, so the
// generated code has decoded such an ID as base64.
func hexOf(id []byte) string {
	const traceBytes, spanBytes = 16, 8
	if len(id) == traceBytes*3/2 || len(id) == spanBytes*3/2 {
		return base64.StdEncoding.EncodeToString(id)
	}
	return hex.EncodeToString(id)
}

// isID reports whether a hexadecimal ID is set. All zeros means unset.
func isID(id string) bool { return strings.Trim(id, "0") != "" }

// Response returns an encoded ExportMetricsServiceResponse, which reports how many data points were rejected, if any,
// and why.
func Response(rejected int, reason string, asJSON bool) []byte {
	if asJSON {
		if reason == "" {
			return []byte("{}")
		}
		data, err := json.Marshal(map[string]any{"partialSuccess": map[string]string{
			"rejectedDataPoints": strconv.Itoa(rejected), "errorMessage": reason,
		}})
		if err != nil {
			panic(err) // strings always marshal
		}
		return data
	}
	if reason == "" {
		return nil
	}
	partial := protowire.AppendVarint(protowire.AppendTag(nil, 1, protowire.VarintType), uint64(rejected))
	partial = protowire.AppendString(protowire.AppendTag(partial, 2, protowire.BytesType), reason)
	return protowire.AppendBytes(protowire.AppendTag(nil, 1, protowire.BytesType), partial)
}

// Status returns the google.rpc.Status of a request that failed.
func Status(message string) []byte {
	return protowire.AppendString(protowire.AppendTag(nil, 2, protowire.BytesType), message)
}
