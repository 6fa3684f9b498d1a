package otlp

import (
	"cmp"
	"slices"

	metrics "go.opentelemetry.io/proto/otlp/metrics/v1"
)

// Unmarshaler decodes the resources of a body as a Decoder does.
type Unmarshaler struct{ messages unmarshaler }

// Each repairs the text of body, and calls use with each encoded resource and the result of decoding it.
func (u *Unmarshaler) Each(body []byte, use func([]byte, *metrics.ResourceMetrics, error)) error {
	resources, err := new(scanner).split(body, false)
	for _, data := range resources {
		r, err := u.messages.unmarshal(data, false)
		for _, scope := range r.GetScopeMetrics() {
			for _, m := range scope.GetMetrics() {
				for _, p := range slices.Concat(m.GetGauge().GetDataPoints(), m.GetSum().GetDataPoints()) {
					err = cmp.Or(err, u.messages.decodeAttributes(p))
				}
			}
		}
		use(data, r, err)
	}
	return err
}

// LabelBytes returns what the last request counts towards LabelBytesMax.
func (d *Decoder) LabelBytes() int64 { return d.labelBytes }

// DecodedAttributes returns the number of attributes that the decoder has memory for.
func (d *Decoder) DecodedAttributes() int { return cap(d.messages.attributes.items) }
