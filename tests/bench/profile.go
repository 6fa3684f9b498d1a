package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"strings"

	"golang.org/x/sync/errgroup"

	"github.com/raftmetrics/raftmetrics/tests/support/node"
)

// profileSeconds is how long a file of a profile lasts. `go tool pprof` adds several up.
const profileSeconds = 5

// profiled calls do, and meanwhile writes CPU profiles of all systems to files with the prefix -profile.
func (o options) profiled(ctx context.Context, part string, systems []*system, do func() error) error {
	if o.profile == "" {
		return do()
	}
	over := make(chan struct{})
	written := make(chan error, 1)
	go func() {
		written <- onAll(systems, func(_ int, s *system) error {
			for n := 0; ; n++ {
				select {
				case <-over:
					return nil
				default:
				}
				name := fmt.Sprintf("%s.%s.%s.%02d", o.profile, part, strings.ReplaceAll(s.name, " ", "-"), n)
				if err := s.writeProfiles(ctx, name); err != nil {
					return err
				}
			}
		})
	}()
	err := do()
	close(over)
	return errors.Join(err, <-written)
}

// writeProfiles writes a profile of each node at the same time, to a file for each.
func (s *system) writeProfiles(ctx context.Context, name string) error {
	var group errgroup.Group
	for i, url := range s.urls {
		group.Go(func() error { return s.writeProfile(ctx, url, fmt.Sprintf("%s.%d", name, i+1)) })
	}
	return group.Wait()
}

func (s *system) writeProfile(ctx context.Context, url, name string) error {
	client := node.NewClient(url, 1)
	defer client.Close()
	path := "/debug/pprof/cpu"
	if s.peer || s.name == prometheusName {
		path = "/debug/pprof/profile"
	}
	a, err := client.Do(ctx, http.MethodGet, fmt.Sprintf("%s?seconds=%d", path, profileSeconds), "")
	if err == nil && a.Status != http.StatusOK {
		err = fmt.Errorf("%s responded %d: %s", path, a.Status, a.Body)
	}
	if err != nil {
		return err
	}
	return os.WriteFile(name, []byte(a.Body), 0o600)
}
