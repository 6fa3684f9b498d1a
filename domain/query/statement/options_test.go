package statement

import (
	"strings"
	"testing"
)

func TestParametersAreBoundedText(t *testing.T) {
	f := func(valid bool, parameters ...Parameter) {
		t.Helper()
		s, err := Statement{}.With(Options{Parameters: parameters})
		if (err == nil) != valid || (valid && len(s.Options().Parameters) != len(parameters)) {
			t.Errorf("%d parameters from %.10q: %v, want valid=%v", len(parameters), parameters[0].Text, err, valid)
		}
	}
	largest := Parameter{Text: strings.Repeat("x", ParameterBytesMax)}
	f(true, largest)
	f(false, largest, Parameter{Text: "x"})
	f(true, make([]Parameter, ParametersMax)...)
	f(false, make([]Parameter, ParametersMax+1)...)
	f(false, Parameter{Text: "a\x00"})
	f(false, Parameter{Text: "\xff"})
}
