package docker

import (
	"context"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"
)

// TestDemoProfile has the compose command parse docker-compose.yml with the demo profile. The files that its services
// mount must be in the repository. It starts nothing, because their images would have to be pulled.
func TestDemoProfile(t *testing.T) {
	ctx, compose := engine(t)
	ctx, cancel := context.WithTimeout(ctx, commandMax)
	defer cancel()
	list, err := command(ctx, nil, append(compose, "--profile", "demo", "config", "--services")...)
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"control", "prometheus", "node-exporter", "grafana"} {
		if !slices.Contains(strings.Fields(list), want) {
			t.Errorf("the profile has the services %q, want %s too", list, want)
		}
	}

	root := filepath.Join("..", "..")
	text, err := os.ReadFile(filepath.Join(root, "docker-compose.yml"))
	if err != nil {
		t.Fatal(err)
	}
	var file struct{ Services map[string]map[string]any }
	if err := yaml.Unmarshal(text, &file); err != nil {
		t.Fatal(err)
	}
	found := 0
	for name, service := range file.Services {
		for _, path := range mounted(t, service) {
			found++
			if _, err := os.Stat(filepath.Join(root, path)); err != nil {
				t.Errorf("%s: %v", name, err)
			}
		}
	}
	if found < 5 {
		t.Errorf("the services name %d files, want at least 5", found)
	}
}

// mounted returns the files of the repository that a service names: those that it mounts, and those that it names below
// where these are mounted.
func mounted(t *testing.T, service map[string]any) (paths []string) {
	t.Helper()
	text, err := yaml.Marshal(service)
	if err != nil {
		t.Fatal(err)
	}
	for _, mount := range regexp.MustCompile(`(\./\S+?):(/\S+?):ro`).FindAllStringSubmatch(string(text), -1) {
		for _, inside := range regexp.MustCompile(regexp.QuoteMeta(mount[2])+`([\w./-]*)`).
			FindAllStringSubmatch(string(text), -1) {
			paths = append(paths, mount[1]+inside[1])
		}
	}
	return paths
}
