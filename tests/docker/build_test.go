package docker

import (
	"os"
	"slices"
	"testing"

	"go.yaml.in/yaml/v3"
)

// TestImageIsBuiltOnce needs no container engine. Services that build one tag in parallel fail now and then.
func TestImageIsBuiltOnce(t *testing.T) {
	text, err := os.ReadFile("../../docker-compose.yml")
	if err != nil {
		t.Fatal(err)
	}
	var file struct {
		Services map[string]struct{ Build any }
	}
	if err := yaml.Unmarshal(text, &file); err != nil {
		t.Fatal(err)
	}
	var builders []string
	for name, service := range file.Services {
		if service.Build != nil {
			builders = append(builders, name)
		}
	}
	if want := []string{"control"}; !slices.Equal(builders, want) {
		t.Errorf("the image is built by %v, want %v", builders, want)
	}
}
