package commands

import (
	"github.com/spf13/cobra"

	"github.com/raftmetrics/raftmetrics/adapters/cli"
)

// addZoneFlag adds --timezone. subject says what is in that zone.
func (c *factory) addZoneFlag(cmd *cobra.Command, subject string) {
	cmd.Flags().StringVar(&c.flags.zone, "timezone", "",
		"time `zone` of "+subject+", such as Europe/Rome; default: UTC")
	cli.AcceptZoneSpellings(cmd, "timezone")
}
