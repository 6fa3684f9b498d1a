package e2e

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"go.yaml.in/yaml/v3"

	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
	"github.com/raftmetrics/raftmetrics/tests/support/node"
	"github.com/raftmetrics/raftmetrics/tests/support/node/nodetest"
)

// statefulSet is what this test needs of deploy/kubernetes.yaml.
type statefulSet struct {
	Kind     string
	Metadata struct{ Name string }
	Spec     struct {
		ServiceName string `yaml:"serviceName"`
		Replicas    int
		Template    struct {
			Spec struct {
				Containers []struct {
					Env []struct {
						Name, Value string
						ValueFrom   struct {
							FieldRef struct {
								Path string `yaml:"fieldPath"`
							} `yaml:"fieldRef"`
						} `yaml:"valueFrom"`
					}
				}
			}
		}
	}
}

// readStatefulSet returns the set in the file.
func readStatefulSet(t *testing.T) statefulSet {
	t.Helper()
	file, err := os.Open("../../deploy/kubernetes.yaml")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = file.Close() }()
	for decoder := yaml.NewDecoder(file); ; {
		var one statefulSet
		if err := decoder.Decode(&one); errors.Is(err, io.EOF) {
			t.Fatal("there is no StatefulSet")
		} else if err != nil {
			t.Fatal(err)
		}
		if one.Kind == "StatefulSet" {
			return one
		}
	}
}

// environment returns the variables of a pod as Kubernetes sets them.
func (s statefulSet) environment(pod string) []string {
	list, known := []string{}, []string{}
	for _, v := range s.Spec.Template.Spec.Containers[0].Env {
		value := strings.NewReplacer(known...).Replace(v.Value)
		if v.ValueFrom.FieldRef.Path == "metadata.name" {
			value = pod
		}
		list, known = append(list, v.Name+"="+value), append(known, "$("+v.Name+")", value)
	}
	return list
}

// startPods starts the pods of deploy/kubernetes.yaml as processes, whose names are addresses of loopback.
func startPods(t *testing.T, firstVolume string, secret ...string) []*node.Process {
	t.Helper()
	ctx := t.Context()
	set := readStatefulSet(t)
	pods, names := make([]string, set.Spec.Replicas), []string{}
	addresses := make([]string, len(pods))
	for i := range pods {
		address, err := fleet.FreeAddress(ctx, fleet.Loopback)
		if err != nil {
			t.Fatal(err)
		}
		pods[i], addresses[i] = fmt.Sprintf("%s-%d", set.Metadata.Name, i), address
		names = append(names, pods[i]+"."+set.Spec.ServiceName+":8080", address)
	}
	nodes := make([]*node.Process, len(pods))
	for i, pod := range pods {
		volume := firstVolume
		if i > 0 {
			volume = t.TempDir()
		}
		environment := append([]string{
			"DATA_DIR=" + volume,
			"BIND_ADDR=127.0.0.1",
			"PORT=" + addresses[i][strings.LastIndexByte(addresses[i], ':')+1:],
		}, secret...)
		for _, line := range set.environment(pod) {
			if !strings.HasPrefix(line, "PROMETHEUS_CONFIG=") { // tests/discovery runs that file
				environment = append(environment, strings.NewReplacer(names...).Replace(line))
			}
		}
		p, err := node.Spawn(ctx, nodetest.Binary(), environment)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(p.Kill)
		nodes[i] = p
	}
	ctx, cancel := context.WithTimeout(ctx, 2*time.Minute)
	defer cancel()
	for i, p := range nodes {
		if err := p.AwaitReady(ctx); err != nil {
			t.Fatalf("%s: %v\n%s", pods[i], err, p.Log())
		}
	}
	overview := do(t, connect(t, nodes[1]), 200, "GET", "/cluster", "").Body
	for _, pod := range pods {
		if !strings.Contains(overview, `{"id":"`+pod+`","role":"control"`) {
			t.Errorf("%s is no member: %s", pod, overview)
		}
	}
	return nodes
}

// TestKubernetesLayout starts the pods, lets each make backups, and restores them as kubernetes-restore.yaml does.
func TestKubernetesLayout(t *testing.T) {
	t.Parallel()
	backups, volume := t.TempDir(), t.TempDir()
	secret := []string{"AUTH_TOKEN=" + node.Token, "CLUSTER_SECRET=0123456789abcdef"}
	wantSample := func(p *node.Process) {
		t.Helper()
		if a := do(t, connect(t, p), 200, "GET", "/metrics/m", ""); !strings.Contains(a.Body, `"value":7`) {
			t.Errorf("another node returns %s", a.Body)
		}
	}
	scheduled := append([]string{"BACKUP_DIR=" + backups, "BACKUP_INCREMENTAL=true"}, secret...)
	nodes := startPods(t, t.TempDir(), append(scheduled, "RAFTMETRICS_TEST_BACKUP_EVERY=10s")...)
	do(t, connect(t, nodes[0]), 201, "POST", "/metrics", `{"metric_name":"m","value":7}`)
	written := time.Now()
	wantSample(nodes[2])
	if err := fleet.Await(t.Context(), 2*time.Minute, func(context.Context) error {
		manifests, err := filepath.Glob(backups + "/*/*Z.json")
		pods := map[string]bool{}
		for _, name := range manifests {
			if at, _ := time.Parse("20060102T150405Z.json", filepath.Base(name)); at.After(written) {
				pods[filepath.Dir(name)] = true
			}
		}
		if len(pods) < len(nodes) {
			return errors.Join(err, fmt.Errorf("not every pod has a new backup: %q", manifests))
		}
		return nil
	}); err != nil {
		t.Fatal(err)
	}
	for _, p := range nodes {
		p.Kill()
	}

	if err := os.Mkdir(filepath.Join(volume, "lost+found"), 0o700); err != nil {
		t.Fatal(err)
	}
	args := regexp.MustCompile(`args: \[(.*)\]`).FindStringSubmatch(readPage(t, "deploy/kubernetes-restore.yaml"))[1]
	args = strings.NewReplacer("$(BACKUP_DIR)", backups, "/data", volume).Replace(args)
	restore := exec.CommandContext(t.Context(), nodetest.Binary(), strings.Split(args, ", ")...)
	restore.Env = append(scheduled, "DATA_DIR="+volume)
	if out, err := restore.CombinedOutput(); err != nil {
		t.Fatalf("%s: %v\n%s", args, err, out)
	}
	wantSample(startPods(t, volume, secret...)[2])
}
