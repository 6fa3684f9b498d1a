package httpapi

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/getkin/kin-openapi/openapi3"
)

// postmanFile is the Postman collection that is generated from openapi.yaml.
const postmanFile = "../../docs/raftmetrics.postman_collection.json"

// postmanFolders are the requests of the collection. Postman's runner sends all of them, in this order, so none may
// delete or configure anything, and each must succeed on a new node. TestPostmanCollectionRuns in tests/e2e does that.
var postmanFolders = []struct {
	name, description string
	routes            []string
}{
	{
		"Basics", "Check the node, store a sample of cpu_usage, and read it.",
		[]string{"GET /health", "POST /metrics", "GET /metrics/{name}", "GET /aggregate"},
	},
	{
		"Samples and series", "More ways to read what is stored.",
		[]string{"GET /samples", "GET /series", "GET /series/top", "GET /sql"},
	},
	{
		"Prometheus", "PromQL, and the state of scrapes and rules.",
		[]string{
			"GET /api/v1/query", "GET /api/v1/labels", "GET /api/v1/label/{name}/values", "GET /api/v1/series",
			"GET /api/v1/targets", "GET /api/v1/rules", "GET /api/v1/alerts",
		},
	},
	{
		"Cluster", "The nodes, their settings and their own metrics.",
		[]string{"GET /cluster", "GET /cluster/retention", "GET /metrics"},
	},
}

// These types are the subset of the Postman collection format 2.1 that is needed here.
type (
	postmanVariable struct {
		Key         string `json:"key"`
		Value       string `json:"value"`
		Description string `json:"description,omitempty"`
		Disabled    bool   `json:"disabled,omitempty"` // listed, but off by default
	}
	postmanURL struct {
		Raw      string            `json:"raw"`
		Protocol string            `json:"protocol"`
		Host     []string          `json:"host"`
		Port     string            `json:"port"`
		Path     []string          `json:"path"`
		Query    []postmanVariable `json:"query,omitempty"`
		Variable []postmanVariable `json:"variable,omitempty"`
	}
	postmanBody struct {
		Mode string `json:"mode"`
		Raw  string `json:"raw"`
	}
	postmanRequest struct {
		Method      string            `json:"method"`
		Header      []postmanVariable `json:"header"`
		Body        *postmanBody      `json:"body,omitempty"`
		URL         postmanURL        `json:"url"`
		Description string            `json:"description,omitempty"`
	}
	postmanItem struct {
		Name        string          `json:"name"`
		Description string          `json:"description,omitempty"`
		Item        []postmanItem   `json:"item,omitempty"`
		Request     *postmanRequest `json:"request,omitempty"`
	}
	postmanAuth struct {
		Type   string            `json:"type"`
		Bearer []postmanVariable `json:"bearer"`
	}
	postmanCollection struct {
		Info     map[string]string `json:"info"`
		Auth     postmanAuth       `json:"auth"`
		Variable []postmanVariable `json:"variable"`
		Item     []postmanItem     `json:"item"`
	}
)

// TestPostmanCollection compares the committed collection with openapi.yaml, or writes it with -rewrite.
func TestPostmanCollection(t *testing.T) {
	doc := description(t)
	collection := postmanCollection{
		Info: map[string]string{
			"name": doc.Info.Title,
			"description": "Set the variables token and port to those of your node. One request stores a sample; the " +
				"others only read. For the whole API, import /openapi.yaml.",
			"schema": "https://schema.getpostman.com/json/collection/v2.1.0/collection.json",
		},
		Auth: postmanAuth{Type: "bearer", Bearer: []postmanVariable{{Key: "token", Value: "{{token}}"}}},
		Variable: []postmanVariable{
			{Key: "token", Value: "local-dev-token-123", Description: "AUTH_TOKEN of the node"},
			{Key: "host", Value: "localhost"},
			{Key: "port", Value: "8080", Description: doc.Servers[0].Variables["port"].Description},
		},
	}
	for _, folder := range postmanFolders {
		collection.Item = append(collection.Item,
			postmanItem{Name: folder.name, Description: folder.description, Item: postmanItems(t, doc, folder.routes)})
	}
	var got bytes.Buffer
	encoder := json.NewEncoder(&got)
	encoder.SetEscapeHTML(false)
	encoder.SetIndent("", " ")
	if err := encoder.Encode(collection); err != nil {
		t.Fatal(err)
	}
	if *rewrite {
		if err := os.WriteFile(postmanFile, got.Bytes(), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if want, err := os.ReadFile(postmanFile); err != nil || !bytes.Equal(want, got.Bytes()) {
		t.Errorf(
			"%s is not what openapi.yaml gives; write it with: go test ./adapters/httpapi -run Postman -rewrite (%v)",
			postmanFile, err,
		)
	}
}

// postmanItems returns the requests of routes, each a method and a path of openapi.yaml.
func postmanItems(t *testing.T, doc *openapi3.T, routes []string) (items []postmanItem) {
	t.Helper()
	for _, route := range routes {
		method, path, _ := strings.Cut(route, " ")
		item := doc.Paths.Value(path)
		if item == nil || item.GetOperation(method) == nil {
			t.Fatalf("openapi.yaml lacks %s", route)
		}
		operation := item.GetOperation(method)
		request := postmanRequestOf(t, method, path, slices.Concat(item.Parameters, operation.Parameters), operation)
		items = append(items, postmanItem{Name: operation.Summary, Request: &request})
	}
	return items
}

func postmanRequestOf(
	t *testing.T, method, path string, parameters openapi3.Parameters, operation *openapi3.Operation,
) postmanRequest {
	t.Helper()
	path = strings.NewReplacer("{", ":", "}", "").Replace(path)
	request := postmanRequest{
		Method: method, Header: []postmanVariable{}, Description: operation.Description,
		URL: postmanURL{
			Protocol: "http", Host: []string{"{{host}}"}, Port: "{{port}}", Path: strings.Split(path[1:], "/"),
		},
	}
	var query []string // the enabled parameters
	for _, p := range parameters {
		v := postmanVariable{Key: p.Value.Name, Value: exampleText(p.Value.Example), Description: p.Value.Description}
		v.Disabled = v.Value == ""
		switch {
		case p.Value.In == "path":
			if v.Disabled {
				t.Errorf("openapi.yaml has no example for %s of %s", v.Key, path)
			}
			request.URL.Variable = append(request.URL.Variable, v)
		case p.Value.In == "header":
			request.Header = append(request.Header, v)
		case v.Key == "tags": // a placeholder for any number of tags
			request.URL.Query = append(request.URL.Query,
				postmanVariable{Key: "tag.host", Value: "web-1", Description: v.Description, Disabled: true})
		default:
			if !v.Disabled {
				query = append(query, v.Key+"="+v.Value)
			}
			request.URL.Query = append(request.URL.Query, v)
		}
	}
	request.URL.Raw = "http://{{host}}:{{port}}" + path
	if len(query) > 0 {
		request.URL.Raw += "?" + strings.Join(query, "&")
	}
	if operation.RequestBody != nil {
		for _, contentType := range []string{"application/json", "text/plain"} {
			if media := operation.RequestBody.Value.Content.Get(contentType); media != nil && media.Example != nil {
				request.Header = append(request.Header, postmanVariable{Key: "Content-Type", Value: contentType})
				request.Body = &postmanBody{Mode: "raw", Raw: exampleText(media.Example)}
				break
			}
		}
	}
	return request
}

// exampleText formats an example as it is sent: a string verbatim, a one-element list as that element, and an object as
// JSON.
func exampleText(example any) string {
	switch e := example.(type) {
	case nil:
		return ""
	case string:
		return e
	case []any:
		return exampleText(e[0])
	case map[string]any:
		text, err := json.MarshalIndent(e, "", "  ")
		if err != nil {
			panic(err) // it was read from YAML
		}
		return string(text)
	}
	return fmt.Sprint(example)
}
