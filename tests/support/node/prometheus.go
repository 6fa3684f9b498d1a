package node

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"time"
)

const readyInterval = 100 * time.Millisecond

// StartPrometheus runs the binary of a Prometheus on a free port of loopback with its data and this configuration in
// folder, and waits until it is ready. The end of ctx kills it.
func StartPrometheus(ctx context.Context, binary, folder, configuration string, args ...string) (*Process, error) {
	file := filepath.Join(folder, "prometheus.yml")
	if err := errors.Join(os.MkdirAll(folder, 0o700), os.WriteFile(file, []byte(configuration), 0o600)); err != nil {
		return nil, err
	}
	var free net.ListenConfig
	l, err := free.Listen(ctx, "tcp", "127.0.0.1:0")
	if err != nil {
		return nil, err
	}
	address := l.Addr().String()
	if err := l.Close(); err != nil {
		return nil, err
	}
	p, err := Spawn(ctx, binary, nil, append(args, "--config.file="+file, "--web.listen-address="+address)...)
	if err != nil {
		return nil, err
	}
	p.URL = "http://" + address
	client := NewClient(p.URL, 1)
	defer client.Close()
	ctx, cancel := context.WithTimeout(ctx, startDurationMax)
	defer cancel()
	for {
		if a, err := client.Do(ctx, http.MethodGet, "/-/ready", ""); err == nil && a.Status == http.StatusOK {
			return p, nil
		}
		select {
		case <-p.exited:
			return nil, fmt.Errorf("%s ended: %s", binary, p.Log())
		case <-ctx.Done():
			p.Kill()
			return nil, fmt.Errorf("%s is not ready: %s", binary, p.Log())
		case <-time.After(readyInterval):
		}
	}
}
