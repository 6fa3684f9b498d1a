package bootstrap

import (
	"context"
	"os"
	"reflect"
	"slices"

	"github.com/rs/zerolog"
)

// reloads are the parts of a node that use a new configuration while it runs.
type reloads struct {
	signals <-chan os.Signal       // nil: none comes
	read    func() (Config, error) // returns the configuration as it is now
	options []string               // those that the parts use
	parts   []func(Config) error
}

// onReload adds a part that uses a new configuration while the node runs, and names the options that it uses. Each
// SIGHUP calls apply with the whole new configuration, which is valid, even if no option has changed: files that
// options name may have. When apply returns an error, the part must go on with what it had. Call onReload before Run.
func (n *Node) onReload(apply func(Config) error, options ...string) {
	n.reloads.parts = append(n.reloads.parts, apply)
	n.reloads.options = append(n.reloads.options, options...)
}

// ReloadOn makes each signal reload the configuration, which read returns. Call it before Run, at most once.
func (n *Node) ReloadOn(signals <-chan os.Signal, read func() (Config, error)) {
	n.reloads.signals, n.reloads.read = signals, read
}

// watchReloads reloads the configuration on each signal, and files that change, until ctx ends.
func (n *Node) watchReloads(ctx context.Context) error {
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-n.reloads.signals:
			n.reload()
		case <-n.clock.Beat().After(lookInterval):
			n.lookAtFiles()
		}
	}
}

// reload applies the configuration as it is now. What is wrong or needs a restart is logged and changes nothing.
func (n *Node) reload() {
	c, err := n.reloads.read()
	if err != nil {
		n.logger.Error().Err(err).Msg("the configuration is wrong, so nothing was reloaded")
		return
	}
	for _, apply := range n.reloads.parts {
		if err := apply(c); err != nil {
			n.logger.Error().Err(err).Msg("a part of the configuration was not reloaded")
		}
	}
	later := changed(n.config, c, n.reloads.options)
	n.logger.Info().Strs("options", n.reloads.options).Func(func(e *zerolog.Event) {
		if len(later) > 0 {
			e.Strs("needs_restart", later)
		}
	}).Msg("configuration reloaded")
}

// changed returns the options that differ between two configurations, without those in except.
func changed(before, now Config, except []string) (names []string) {
	for f := range reflect.TypeFor[Config]().Fields() {
		name := f.Tag.Get("env")
		if name == "" || slices.Contains(except, name) {
			continue
		}
		if !reflect.DeepEqual(reflect.ValueOf(before).FieldByIndex(f.Index).Interface(), reflect.ValueOf(now).FieldByIndex(f.Index).Interface()) {
			names = append(names, name)
		}
	}
	return names
}
