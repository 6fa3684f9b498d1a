package httpapi

import (
	"context"
	"io"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/getkin/kin-openapi/openapi3"
	"github.com/getkin/kin-openapi/openapi3filter"
	"github.com/getkin/kin-openapi/routers/gorillamux"
	"go.uber.org/mock/gomock"

	"github.com/raftmetrics/raftmetrics/adapters/httpapi/response"
)

// description returns openapi.yaml, which must be valid.
func description(t *testing.T) *openapi3.T {
	t.Helper()
	doc, err := openapi3.NewLoader().LoadFromData(openAPI)
	if err == nil {
		err = doc.Validate(context.Background())
	}
	if err != nil {
		t.Fatalf("openapi.yaml: %v", err)
	}
	return doc
}

// TestEveryRouteIsDescribed compares routes.go with openapi.yaml in both directions. The console is not part of the
// API.
func TestEveryRouteIsDescribed(t *testing.T) {
	rg := newRig(t, nil)
	var routes, described []string
	for pattern, route := range rg.Server.routes {
		if pattern == "/" || pattern == "/graph" || strings.HasPrefix(pattern, "/ui") {
			continue
		}
		for method := range route.Methods {
			routes = append(routes, method+" "+pattern)
		}
	}
	for path, item := range description(t).Paths.Map() {
		for method := range maps.Keys(item.Operations()) {
			described = append(described, method+" "+path)
		}
	}
	for _, route := range routes {
		if !slices.Contains(described, route) {
			t.Errorf("openapi.yaml lacks %s. Add it under paths, next to a route that is like it: "+
				"tags, a summary, its parameters with an example for those that are needed, "+
				"and a schema for each response. "+
				"Then run: go test ./adapters/httpapi -run Described", route)
		}
	}
	for _, route := range described {
		if !slices.Contains(routes, route) {
			t.Errorf("openapi.yaml describes %s, which is not in routes.go", route)
		}
	}
}

// TestClientsCanBeGenerated checks what generators need: a name for each method, and a format for each number, which
// would otherwise become a 32-bit float. Validate has checked that the names are distinct.
func TestClientsCanBeGenerated(t *testing.T) {
	identifier := regexp.MustCompile(`^[a-z][A-Za-z0-9]+$`)
	for path, item := range description(t).Paths.Map() {
		for method, operation := range item.Operations() {
			if !identifier.MatchString(operation.OperationID) {
				t.Errorf("%s %s has the operationId %q, want an identifier", method, path, operation.OperationID)
			}
			if ok := operation.Responses.Status(http.StatusOK); ok != nil &&
				ok.Value.Content["application/x-ndjson"] != nil && operation.Responses.Default() != nil {
				t.Errorf("%s %s returns NDJSON, which clients decode as its default response; name 4XX and 5XX",
					method, path)
			}
		}
	}
	for line := range strings.Lines(openAPIText) {
		if strings.Count(line, "type: number") != strings.Count(line, "type: number, format: double") {
			t.Errorf("a number lacks format: double in %s", line)
		}
	}
}

// responseSchemas returns all schemas in responses, each with an operation that uses it.
func responseSchemas(doc *openapi3.T) map[*openapi3.Schema]string {
	found := map[*openapi3.Schema]string{}
	var add func(operation string, refs ...*openapi3.SchemaRef)
	add = func(operation string, refs ...*openapi3.SchemaRef) {
		for _, ref := range refs {
			if ref == nil || found[ref.Value] != "" {
				continue
			}
			s := ref.Value
			found[s] = operation
			add(operation, s.Items, s.AdditionalProperties.Schema)
			add(operation, slices.Concat(s.OneOf, s.AnyOf, s.AllOf)...)
			add(operation, slices.Collect(maps.Values(s.Properties))...)
		}
	}
	for _, item := range doc.Paths.Map() {
		for _, operation := range item.Operations() {
			for _, described := range operation.Responses.Map() {
				for _, content := range described.Value.Content {
					add(operation.OperationID, content.Schema)
				}
			}
		}
	}
	return found
}

// TestResponsesMayGainFields keeps a client that is generated from this release working with the next one.
func TestResponsesMayGainFields(t *testing.T) {
	for schema, operation := range responseSchemas(description(t)) {
		if allowed := schema.AdditionalProperties.Has; allowed != nil && !*allowed {
			t.Errorf("%s: remove additionalProperties: false from the response's object with %v", operation,
				slices.Sorted(maps.Keys(schema.Properties)))
		}
	}
}

// exampleStarts matches the start of a request in a golden file, and contentTypes the content type at the end of a
// header line.
var (
	exampleStarts = regexp.MustCompile(`(?m)^> `)
	contentTypes  = regexp.MustCompile(`[a-z]+/[a-z.+-]+(; charset=utf-8)?$`)
)

// TestResponsesMatchOpenAPI validates all responses in the golden files, and the parameters of the successful requests.
// Each operation must have at least one successful response.
func TestResponsesMatchOpenAPI(t *testing.T) {
	for _, contentType := range []string{
		"application/x-ndjson", "text/html", "application/octet-stream", "application/x-protobuf", contentTypeTar,
		response.ContentTypeParquet, contentTypeArrow,
	} {
		openapi3filter.RegisterBodyDecoder(contentType, openapi3filter.PlainBodyDecoder)
	}
	doc := description(t)
	for schema := range responseSchemas(doc) { // Clients must accept further fields, but we describe all that we send.
		if len(schema.Properties) > 0 && schema.AdditionalProperties == (openapi3.AdditionalProperties{}) {
			schema.WithoutAdditionalProperties()
		}
	}
	router, err := gorillamux.NewRouter(doc)
	if err != nil {
		t.Fatal(err)
	}
	files, err := filepath.Glob("testdata/*.txt")
	if err != nil {
		t.Fatal(err)
	}
	checked, succeeded := 0, map[string]bool{}
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for _, example := range exampleStarts.Split(string(text), -1) {
			sent, received, found := strings.Cut(example, "\n< ")
			if !found {
				continue // the text before the first request, or another kind of file
			}
			words := strings.SplitN(sent, " ", 3)
			head, body, _ := strings.Cut(received, "\n")
			status, err := strconv.Atoi(head[:3])
			if err != nil {
				t.Fatalf("%s: %v", file, err)
			}
			request, err := http.NewRequestWithContext(t.Context(), words[0], "http://localhost:8080"+words[1],
				http.NoBody)
			if err != nil {
				t.Fatalf("%s: %v", file, err)
			}
			route, variables, err := router.FindRoute(request)
			if err != nil {
				if status != http.StatusNotFound && status != http.StatusMethodNotAllowed &&
					words[0] != http.MethodHead && words[1] != "/" {
					t.Errorf("%s: %s returns %d, and is not in openapi.yaml: %v", file, sent, status, err)
				}
				continue
			}
			input := &openapi3filter.RequestValidationInput{
				Request: request, PathParams: variables, Route: route,
				Options: &openapi3filter.Options{
					ExcludeRequestBody: true, IncludeResponseStatus: true,
					AuthenticationFunc: openapi3filter.NoopAuthenticationFunc,
				},
			}
			if err := openapi3filter.ValidateRequest(t.Context(), input); err != nil && status < 300 {
				t.Errorf("%s: %s gets status %d, but openapi.yaml does not allow it: %v", file, sent, status, err)
			}
			err = openapi3filter.ValidateResponse(t.Context(), &openapi3filter.ResponseValidationInput{
				RequestValidationInput: input, Status: status, Header: http.Header{
					"Content-Type": {contentTypes.FindString(head)},
				},
				Body: io.NopCloser(strings.NewReader(strings.TrimSpace(body))), Options: input.Options,
			})
			if err != nil {
				t.Errorf("%s: the response %d to %s differs from openapi.yaml: %v", file, status, sent, err)
			}
			checked++
			if status < 300 {
				succeeded[route.Path+route.Operation.Summary] = true // by GET or by POST
			}
		}
	}
	for path, item := range doc.Paths.Map() {
		for method, operation := range item.Operations() {
			if !succeeded[path+operation.Summary] && path != "/openapi.yaml" && path != "/api/v2/query" {
				t.Errorf("no golden file has a successful response to %s %s", method, path)
			}
		}
	}
	if checked < 250 {
		t.Errorf("%d responses were checked, want at least 250", checked)
	}
	t.Logf("%d responses are as described", checked)
}

// TestReadsAreDescribedWithTheirFreshness finds reads of Prometheus' API that take a parameter which openapi.yaml
// lacks.
func TestReadsAreDescribedWithTheirFreshness(t *testing.T) {
	rg := newRig(t, nil)
	for path, item := range description(t).Paths.Map() {
		if !strings.HasPrefix(path, "/api/v1/") || item.Get == nil {
			continue
		}
		for _, name := range []string{"level", "freshness", "timeout"} {
			target := strings.ReplaceAll(path, "{name}", "host") + "?query=up&match[]=up&start=1&end=2&step=1&" +
				name + "=wrong"
			taken := strings.Contains(rg.do(request("GET", target, "")).Body.String(), `"field":"`+name+`"`)
			if described := item.Get.Parameters.GetByInAndName("query", name) != nil; described != taken {
				t.Errorf("GET %s takes %s: %v, but openapi.yaml says %v", path, name, taken, described)
			}
		}
	}
}

// TestCredentialsAreDescribed sends the token to each operation in every way that clients have for it.
func TestCredentialsAreDescribed(t *testing.T) {
	rg := newRig(t, nil)
	rg.health.EXPECT().Health(gomock.Any()).AnyTimes().Return(healthy)
	rg.started.Store(false)
	doc := description(t)
	ways := map[string]struct{ header, query string }{
		"token": {"Bearer " + token, ""}, "influx": {"Token " + token, ""}, "basic": {basic(token), ""},
		"password": {"", "?p=" + token},
	}
	for path, item := range doc.Paths.Map() {
		for method, operation := range item.Operations() {
			security := doc.Security
			if operation.Security != nil {
				security = *operation.Security
			}
			for scheme, way := range ways {
				if len(security) == 0 {
					continue
				}
				r := request(method, path+way.query, "", "Authorization", way.header)
				if way.header == "" {
					r.Header.Del("Authorization")
				}
				taken := rg.do(r).Code != http.StatusUnauthorized
				described := slices.ContainsFunc(security, func(one openapi3.SecurityRequirement) bool {
					_, ok := one[scheme]
					return ok
				})
				if taken != described {
					t.Errorf("%s %s takes the credentials %s: %v, but openapi.yaml says %v",
						method, path, scheme, taken, described)
				}
			}
		}
	}
}
