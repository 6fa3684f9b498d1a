package dashboards

import (
	"fmt"
	"strings"
	"unicode"

	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// tokenNameBytesMax is the limit of the token file.
const tokenNameBytesMax = 64

func markersOf(d inbound.Dashboard) string {
	if d.Markers == nil {
		return ""
	}
	return *d.Markers
}

// checkSharing checks the markers and the sharing of a dashboard as it would be stored.
func checkSharing(d inbound.Dashboard) error {
	if len(markersOf(d)) > inbound.DashboardMarkersBytesMax {
		return fault.Field("markers", "is too long",
			fmt.Sprintf("a series selector of at most %d bytes", inbound.DashboardMarkersBytesMax))
	}
	for i, name := range d.SharedWith {
		if name == "" || len(name) > tokenNameBytesMax || strings.ContainsFunc(name, unicode.IsSpace) {
			return fault.Field(fmt.Sprintf("shared_with[%d]", i), "is not the name of a token",
				"the first word of a line in the token file")
		}
	}
	if len(d.SharedWith) == 0 {
		return nil
	}
	return checkSharedVariables(d.Variables)
}

// checkSharedVariables rejects stored values that the panels need, so that they cannot be hidden from a reader.
func checkSharedVariables(variables []inbound.Variable) error {
	for _, v := range variables {
		if v.Kind == inbound.VariableList || v.Kind == inbound.VariableText {
			return fault.Field("shared_with",
				fmt.Sprintf("would show the stored values of the %s variable $%s, which may name other series",
					v.Kind, v.Name),
				"a dashboard without list and text variables, or no sharing")
		}
		if strings.ContainsFunc(v.AllValue, func(r rune) bool { return unicode.In(r, unicode.Letter, unicode.Digit) }) {
			return fault.Field("shared_with",
				fmt.Sprintf("would show the custom all value of the variable $%s, which may name other series", v.Name),
				"an all_value that is empty or a wildcard such as .*, or no sharing")
		}
	}
	return nil
}
