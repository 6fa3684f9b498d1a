package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/raftmetrics/raftmetrics/tests/support/node"
)

// emptyImage is the image of containers that see this machine's libraries, so that no registry is needed.
const emptyImage = "raftmetrics-bench-empty"

// server is a running program, and where it runs.
type server struct {
	*node.Process
	container string // empty: as a child of this process
}

// launch runs a program, in a container when its memory is limited. Its data is in folder.
func (o options) launch(ctx context.Context, program, folder string, environment, args []string) (s server, err error) {
	if o.memory == "" {
		s.Process, err = node.Spawn(ctx, program, environment, args...)
		return s, err
	}
	if program, err = filepath.Abs(program); err != nil {
		return s, err
	}
	if err := errors.Join(os.MkdirAll(folder, 0o750), makeEmptyImage(ctx)); err != nil {
		return s, err
	}
	s.container = fmt.Sprintf("raftmetrics-bench-%d-%s", os.Getpid(), filepath.Base(folder))
	run := []string{
		"run", "--rm", "--name", s.container, "--network", "host", "--memory", o.memory, "--memory-swap", o.memory,
		"-v", folder + ":" + folder, "-v", program + ":/server:ro",
	}
	for _, libraries := range []string{"/usr", "/lib", "/lib64"} {
		run = append(run, "-v", libraries+":"+libraries+":ro")
	}
	for _, setting := range environment {
		run = append(run, "-e", setting)
	}
	s.Process, err = node.Spawn(ctx, "docker", os.Environ(), append(append(run, emptyImage, "/server"), args...)...)
	return s, err
}

func makeEmptyImage(ctx context.Context) error {
	if exec.CommandContext(ctx, "docker", "image", "inspect", emptyImage).Run() == nil {
		return nil
	}
	out, err := exec.CommandContext(ctx, "sh", "-c", "tar c -T /dev/null | docker import - "+emptyImage).
		CombinedOutput()
	if err != nil {
		return fmt.Errorf("make an empty image: %w: %s", err, out)
	}
	return nil
}

func removeEmptyImage() error {
	out, err := exec.CommandContext(context.Background(), "docker", "image", "rm", emptyImage).CombinedOutput()
	if err != nil {
		return fmt.Errorf("remove the empty image: %w: %s", err, out)
	}
	return nil
}

// pid returns the id of the server's own process.
func (s server) pid(ctx context.Context) (int, error) {
	if s.container == "" {
		return s.PID(), nil
	}
	out, err := exec.CommandContext(ctx, "docker", "inspect", "-f", "{{.State.Pid}}", s.container).CombinedOutput()
	if err != nil {
		return 0, fmt.Errorf("find the container's process: %w: %s", err, out)
	}
	return strconv.Atoi(strings.TrimSpace(string(out)))
}

// stop shuts the server down gracefully. A container outlives an interrupted client, so it is removed.
func (s server) stop() (code int, err error) {
	defer s.kill(context.Background())
	return s.Stop()
}

// kill ends the server at once.
func (s server) kill(ctx context.Context) {
	if s.container != "" {
		// it may have ended
		_ = exec.CommandContext(context.WithoutCancel(ctx), "docker", "rm", "-f", s.container).Run()
	}
	s.Kill()
}
