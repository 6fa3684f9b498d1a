package main

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
	"github.com/raftmetrics/raftmetrics/tests/support/node"
)

// etcdStarter starts an etcd cluster with default options.
func etcdStarter(name string, members int) starter {
	return starter{name, func(ctx context.Context, o options, folder string) (*system, error) {
		urls := make([]string, 2*members)
		for i := range urls {
			address, err := fleet.FreeAddress(ctx, "127.0.0.1")
			if err != nil {
				return nil, err
			}
			urls[i] = "http://" + address
		}
		s := &system{name: name, isEtcd: true, urls: urls[:members], folder: folder}
		if err := s.startEtcd(ctx, o.etcd, urls[members:]); err != nil {
			return nil, errors.Join(err, s.stop())
		}
		return s, nil
	}}
}

// startEtcd starts a member for each of s.urls, and waits until all serve reads. It sets s.stop in any case.
func (s *system) startEtcd(ctx context.Context, binary string, peerURLs []string) error {
	var processes []*node.Process
	s.stop = func() error {
		for _, p := range processes {
			p.Kill()
		}
		return nil
	}
	members := make([]string, len(peerURLs))
	for i, url := range peerURLs {
		members[i] = fmt.Sprintf("%d=%s", i, url)
	}
	for i, url := range s.urls {
		name := strconv.Itoa(i)
		p, err := node.Spawn(ctx, binary, []string{}, "--name", name, "--data-dir", filepath.Join(s.folder, name),
			"--listen-client-urls", url, "--advertise-client-urls", url,
			"--listen-peer-urls", peerURLs[i], "--initial-advertise-peer-urls", peerURLs[i],
			"--initial-cluster", strings.Join(members, ","))
		if err != nil {
			return err
		}
		processes = append(processes, p)
		s.pids = append(s.pids, p.PID())
	}
	for i, url := range s.urls {
		client := node.NewClient(url, 1)
		err := fleet.Await(ctx, startDurationMax, func(ctx context.Context) error {
			return etcdAPI{}.latest(ctx, client)
		})
		client.Close()
		if err != nil {
			return fmt.Errorf("%w; its log:\n%s", err, processes[i].Log())
		}
	}
	return nil
}

// etcdAPI is the basicAPI of etcd's JSON gateway, whose reads are linearizable too.
type etcdAPI struct{}

// withoutToken removes the nodes' token, which etcd rejects although it requires none.
var withoutToken = []string{"Authorization", ""}

func etcdKey(writer int) string {
	return base64.StdEncoding.EncodeToString(fmt.Appendf(nil, "cpu_usage/web-%d", writer))
}

func (etcdAPI) write(ctx context.Context, client *node.Client, writer int) error {
	value := base64.StdEncoding.EncodeToString([]byte("75.5"))
	body := fmt.Sprintf(`{"key":%q,"value":%q}`, etcdKey(writer), value)
	return post(ctx, client, "/v3/kv/put", body, withoutToken...)
}

func (e etcdAPI) latest(ctx context.Context, client *node.Client) error {
	_, err := e.count(ctx, client)
	return err
}

// count reads one key, since etcd cannot aggregate. The response has the revision, which starts at 1.
func (etcdAPI) count(ctx context.Context, client *node.Client) (int64, error) {
	body := fmt.Sprintf(`{"key":%q}`, etcdKey(0))
	response, err := client.Do(ctx, http.MethodPost, "/v3/kv/range", body, withoutToken...)
	if err != nil {
		return 0, err
	}
	if response.Status != http.StatusOK {
		return 0, fmt.Errorf("a read got %d: %s", response.Status, response.Body)
	}
	var result struct {
		Header struct {
			Revision int64 `json:"revision,string"`
		} `json:"header"`
	}
	err = json.Unmarshal([]byte(response.Body), &result)
	return result.Header.Revision - 1, err
}
