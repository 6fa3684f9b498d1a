package otlp

import (
	"sync"

	metrics "go.opentelemetry.io/proto/otlp/metrics/v1"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// schema has what the scanner needs of a message's descriptor, whose methods cost more than scanning a field.
type schema struct {
	fields      []fieldSchema // by number
	isAttribute bool
}

// fieldSchema is the zero value for an unknown field.
type fieldSchema struct {
	kind    protoreflect.Kind
	message *schema
	isList  bool
	isPoint bool
}

// resourceSchema returns the schema of a ResourceMetrics.
var resourceSchema = sync.OnceValue(func() *schema {
	return schemaOf((&metrics.ResourceMetrics{}).ProtoReflect().Descriptor(), map[protoreflect.FullName]*schema{})
})

// schemaOf converts a descriptor. known ends the recursion of messages that contain each other.
func schemaOf(of protoreflect.MessageDescriptor, known map[protoreflect.FullName]*schema) *schema {
	if s := known[of.FullName()]; s != nil {
		return s
	}
	s := &schema{isAttribute: of.Name() == "KeyValue"}
	known[of.FullName()] = s
	for i := range of.Fields().Len() {
		field := of.Fields().Get(i)
		f := fieldSchema{kind: field.Kind(), isList: field.IsList(), isPoint: field.Name() == "data_points"}
		if field.Message() != nil {
			f.message = schemaOf(field.Message(), known)
		}
		for len(s.fields) <= int(field.Number()) {
			s.fields = append(s.fields, fieldSchema{})
		}
		s.fields[field.Number()] = f
	}
	return s
}
