package cli

import (
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/raftmetrics/raftmetrics/adapters/format/timezone"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// AcceptZoneSpellings makes --timezone and --time-zone one flag, which the help lists under name.
func AcceptZoneSpellings(cmd *cobra.Command, name string) {
	cmd.Flags().SetNormalizeFunc(func(_ *pflag.FlagSet, given string) pflag.NormalizedName {
		if given == "timezone" || given == "time-zone" {
			given = name
		}
		return pflag.NormalizedName(given)
	})
}

// ParseZone parses a time zone name or offset. It returns nil for the empty string.
func ParseZone(flag, text string) (*time.Location, error) {
	if text == "" {
		return nil, nil // UTC, unless a file specifies it
	}
	for _, layout := range []string{"-07:00", "-0700", "-07"} {
		if at, err := time.Parse(layout, text); err == nil {
			_, offset := at.Zone()
			return time.FixedZone(text, offset), nil
		}
	}
	zone, err := timezone.Load(text)
	if err != nil || text == "Local" {
		return nil, fault.Field(flag, "is "+text, "a place such as Europe/Rome, or an offset such as +01:00")
	}
	return zone, nil
}
