package e2e

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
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

// TestKubernetesLayout starts the pods of deploy/kubernetes.yaml as processes, whose names are addresses of loopback.
func TestKubernetesLayout(t *testing.T) {
	nodetest.Long(t)
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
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
		environment := []string{"AUTH_TOKEN=" + node.Token, "CLUSTER_SECRET=0123456789abcdef", "DATA_DIR=" +
			t.TempDir(), "BIND_ADDR=127.0.0.1", "PORT=" + addresses[i][strings.LastIndexByte(addresses[i], ':')+1:]}
		for _, line := range set.environment(pod) {
			if !strings.HasPrefix(line, "PROMETHEUS_CONFIG=") { // tests/discovery runs that file
				environment = append(environment, strings.NewReplacer(names...).Replace(line))
			}
		}
		p, err := node.Spawn(ctx, nodetest.Binary(), environment)
		if err != nil {
			t.Fatal(err)
		}
		defer p.Kill()
		nodes[i] = p
	}
	for i, p := range nodes {
		if err := p.AwaitReady(ctx); err != nil {
			t.Fatalf("%s: %v\n%s", pods[i], err, p.Log())
		}
	}
	do(t, connect(t, nodes[0]), 201, "POST", "/metrics", `{"metric_name":"m","value":7}`)
	if a := do(t, connect(t, nodes[2]), 200, "GET", "/metrics/m", ""); !strings.Contains(a.Body, `"value":7`) {
		t.Errorf("another node returns %s", a.Body)
	}
	overview := do(t, connect(t, nodes[1]), 200, "GET", "/cluster", "").Body
	for _, pod := range pods {
		if !strings.Contains(overview, `{"id":"`+pod+`","role":"control"`) {
			t.Errorf("%s is no member: %s", pod, overview)
		}
	}
}
