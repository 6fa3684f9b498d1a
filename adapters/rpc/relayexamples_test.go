package rpc

import (
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/klauspost/compress/s2"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
	"pgregory.net/rapid"

	"github.com/raftmetrics/raftmetrics/adapters/rpc/workerpb"
	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/outbox"
	"github.com/raftmetrics/raftmetrics/domain/ownership"
	"github.com/raftmetrics/raftmetrics/domain/query/consistency"
	"github.com/raftmetrics/raftmetrics/domain/rangefunc"
)

// examplesOf returns calls with all fields set. A new field needs an entry in makeValid only if its decoder rejects
// arbitrary values. The fields of queries and tables depend on each other, so they come from drawQuery and drawTable.
func examplesOf(t *testing.T, method protoreflect.MethodDescriptor) (examples []exchange) {
	t.Helper()
	if method.Name() == "Partials" {
		for seed := range 200 {
			examples = append(examples, filler{t: t}.partials(rapid.Custom(drawQuery).Example(seed), seed))
		}
		return append(examples, filler{t: t}.partials(queryCountingFailing(t), 0))
	}
	for _, f := range []filler{{t: t}, {t: t, readsArchive: true}} {
		request, response := newMessage(t, method.Input()), newMessage(t, method.Output())
		f.fill(request)
		f.fill(response)
		examples = append(examples, exchange{Request: request.Interface(), Response: response.Interface()})
	}
	return examples
}

func newMessage(t *testing.T, kind protoreflect.MessageDescriptor) protoreflect.Message {
	t.Helper()
	registered, err := protoregistry.GlobalTypes.FindMessageByName(kind.FullName())
	noError(t, err)
	return registered.New()
}

// senderOfExamples returns the node that a filled ReportRequest names.
func senderOfExamples(t *testing.T) cluster.Node {
	t.Helper()
	var report workerpb.ReportRequest
	filler{t: t}.fill(report.ProtoReflect())
	id, err := cluster.NewNodeID(report.GetNode())
	noError(t, err)
	sender, err := cluster.NewNode(id, cluster.Worker, "node:8080", cluster.Incarnation(report.GetIncarnation()))
	noError(t, err)
	return sender
}

// filler sets each field of a message to its own name or number, so that exchanged fields show too.
type filler struct {
	t            *testing.T
	readsArchive bool // instead of shards
}

func (f filler) fill(m protoreflect.Message) {
	fields := m.Descriptor().Fields()
	for i := range fields.Len() {
		switch field := fields.Get(i); {
		case field.IsMap():
			entries := m.Mutable(field).Map()
			entries.Set(f.value(field, field.MapKey().Default()).MapKey(), f.value(field, entries.NewValue()))
		case field.IsList():
			list := m.Mutable(field).List()
			list.Append(f.value(field, list.NewElement()))
		default:
			m.Set(field, f.value(field, m.NewField(field)))
		}
	}
	f.makeValid(m.Interface())
}

// value returns a value for a field, of the same type as zero.
func (f filler) value(field protoreflect.FieldDescriptor, zero protoreflect.Value) protoreflect.Value {
	switch zero.Interface().(type) {
	case bool:
		return protoreflect.ValueOf(true)
	case string:
		return protoreflect.ValueOf(string(field.Name()))
	case []byte:
		return protoreflect.ValueOf([]byte(field.Name()))
	case protoreflect.EnumNumber:
		return protoreflect.ValueOfEnum(1)
	case protoreflect.Message:
		f.fill(zero.Message())
		return zero
	default:
		number := reflect.ValueOf(field.Number()).Convert(reflect.TypeOf(zero.Interface()))
		return protoreflect.ValueOf(number.Interface())
	}
}

// makeValid replaces the values that a decoder would reject or normalize.
func (f filler) makeValid(message proto.Message) {
	switch m := message.(type) {
	case *workerpb.Read:
		if f.readsArchive {
			clearFields(m, "shards", "level", "freshness_max_nanos", "complete_from")
		} else {
			m.Archive = nil
			m.Level = uint32(consistency.None)
		}
	case *workerpb.Matcher:
		m.Op = uint32(metric.MatchNoneOf)
	case *workerpb.ArchiveView:
		clearFields(m.GetTombstones()[0], "newest", "window_start", "window_step", "window_width", "keys")
	case *workerpb.SamplesRequest:
		clearFields(m.GetSelectors()[0], "whole_records", "event_id")
		m.Selectors = slices.Repeat(m.GetSelectors(), 2) // The response refers to the second.
	case *workerpb.PlanPageRequest:
		clearFields(m.GetSelector(), "whole_records", "event_id")
	case *workerpb.ListSeriesRequest:
		m.Kind = uint32(metric.ListTagValues)
	case *workerpb.ReportRequest:
		m.Role = cluster.Worker.String()
	case *workerpb.FaultDetail:
		m.Json = []byte("1")
	case *workerpb.OutboxResponse:
		m.State = outbox.State{End: 1}.Append(nil)
	case *workerpb.OwnershipReport:
		m.Delivery = slices.Repeat(m.GetDelivery(), int(ownership.Receivers))
		m.Inventory = slices.Repeat(m.GetInventory(), int(ownership.Kinds))
	case *workerpb.SampleColumn:
		m.Values = s2.EncodeSnappy(nil, slices.Repeat([]byte{1}, 3*8))
		if f.readsArchive { // A column has a step or times, so each example takes one.
			m.Times = nil
		} else {
			m.Step = 0
			m.Times = []int64{0, 1, 5}
		}
	case *workerpb.SweepRequest:
		m.Steps = 1
	case *workerpb.SweepPart:
		m.Aggregation = uint32(rangefunc.Count)
		m.RangeNanos = int64(time.Minute)
	case *workerpb.SweepTable:
		m.TooLarge = false
	case *workerpb.SweepGroup:
		m.Tags = []string{"key", "value"}
		m.Columns = s2.EncodeSnappy(nil, []byte{7, 0, 0, 0})
	}
}

func clearFields(message proto.Message, names ...protoreflect.Name) {
	m := message.ProtoReflect()
	for _, name := range names {
		m.Clear(m.Descriptor().Fields().ByName(name))
	}
}

// partials returns a query with a random table, in which the independent parts are filled.
func (f filler) partials(q aggregate.Query, seed int) exchange {
	request := &workerpb.PartialsRequest{}
	f.fill(request.ProtoReflect())
	matchers := request.GetQuery().GetMatchers()
	request.Query = encodeQuery(q)
	request.Query.Matchers = matchers

	drawn := rapid.Custom(func(t *rapid.T) aggregate.Table { return drawTable(t, q) }).Example(seed)
	table := encodeTable(drawn, q.Detail())
	table.SamplesRead++
	for _, edge := range table.GetEdges() {
		hasHolding := edge.GetHolding() != nil
		f.fill(edge.ProtoReflect())
		if !hasHolding {
			edge.Holding = nil
		}
	}
	return exchange{Request: request, Response: &workerpb.PartialsResponse{Table: table}}
}
