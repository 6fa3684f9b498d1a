package prometheus

import (
	"context"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/raftmetrics/raftmetrics/adapters/access"
	"github.com/raftmetrics/raftmetrics/adapters/format/rulegroups"
	"github.com/raftmetrics/raftmetrics/adapters/format/yamllimit"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/admission"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/response"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/routes"
	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// mimirPrefix is the path below which Mimir serves Prometheus' API and its ruler API. mimirtool adds it to its address.
// Grafana offers to edit rules only if the data source claims to be a Mimir, so the node does that below this prefix,
// and stays a Prometheus without it.
const mimirPrefix = "/prometheus"

// WithoutPrefix returns the path that serves a request below Mimir's prefix, or false if path is not below it.
func WithoutPrefix(path string) (string, bool) {
	rest, found := strings.CutPrefix(path, mimirPrefix+"/")
	rest = "/" + strings.TrimLeft(rest, "/")
	return rest, found && (strings.HasPrefix(rest, "/api/v1/") || strings.HasPrefix(rest, "/config/v1/"))
}

// rulerDialect is that of Mimir's clients. Grafana shows the field message of an error.
var rulerDialect = &response.Dialect{
	Fail: func(x *response.Exchange, r *http.Request, e *fault.Error, message string) {
		x.SendJSON(r, response.StatusOf(e), appendFault(nil, e.WithDetail("message", message), message))
	},
}

// rulerRoutes returns Mimir's ruler API. A namespace is a rule file that was set through the API.
func (a *API) rulerRoutes(ready func(routes.Endpoint) routes.Endpoint) routes.Table {
	return routes.Table{
		"/config/v1/rules": {Methods: routes.Get(access.ReadAll, ready(ruler(a.getNamespaces))), Dialect: rulerDialect},
		"/config/v1/rules/{namespace}": {
			Methods: routes.Get(access.ReadAll, ready(ruler(a.getNamespaces))).
				Post(access.Admin, ready(ruler(a.postGroup))).Delete(access.Admin, ready(ruler(a.deleteNamespace))),
			Dialect: rulerDialect,
		},
		"/config/v1/rules/{namespace}/{group}": {
			Methods: routes.Get(access.ReadAll, ready(ruler(a.getGroup))).
				Delete(access.Admin, ready(ruler(a.deleteGroup))),
			Dialect: rulerDialect,
		},
		mimirPrefix + "/api/v1/status/buildinfo": {
			Methods: routes.Both(access.Read, ready(rulerBuildInfo)), Dialect: dialect,
		},
		mimirPrefix + "/api/v1/rules": {
			Methods: routes.Get(access.ReadAll, ready(a.namespacedRules)), Dialect: dialect,
		},
	}
}

// groupPath holds the decoded path variables of a request.
type groupPath struct{ namespace, group string }

// ruler adapts a handler of the ruler API. Parameters are ignored, because Grafana forwards its own.
func ruler(serve func(context.Context, *response.Exchange, *http.Request, groupPath) error) routes.Endpoint {
	return func(x *response.Exchange, r *http.Request, vars map[string]string) error {
		namespace, errNamespace := url.PathUnescape(vars["namespace"])
		group, errGroup := url.PathUnescape(vars["group"])
		if errNamespace != nil || errGroup != nil {
			return fault.New(fault.Invalid, "invalid_argument", "a name in the path is not encoded as in URLs")
		}
		ctx, cancel := admission.Bounded(r, 0, changeTimeout)
		defer cancel()
		return serve(ctx, x, r, groupPath{namespace, group})
	}
}

// groupsOf returns the groups of a namespace, or of all if it is empty. One that does not exist has none.
func (a *API) groupsOf(ctx context.Context, namespace string) (_ map[string][]rulegroups.Group, err error) {
	files := make([]inbound.RuleFile, 1)
	if namespace == "" {
		files, err = a.ports.Rules.Files(ctx)
	} else {
		files[0], err = a.ports.Rules.File(ctx, namespace)
	}
	groups := map[string][]rulegroups.Group{}
	if fault.KindOf(err) == fault.NotFound {
		return groups, nil
	}
	for i := 0; i < len(files) && err == nil; i++ {
		groups[files[i].Name], err = rulegroups.Decode(files[i].Text)
	}
	return groups, err
}

func (a *API) getNamespaces(ctx context.Context, x *response.Exchange, r *http.Request, path groupPath) error {
	groups, err := a.groupsOf(ctx, path.namespace)
	if err != nil {
		return err
	}
	return sendYAML(ctx, x, r, groups)
}

func (a *API) getGroup(ctx context.Context, x *response.Exchange, r *http.Request, path groupPath) error {
	all, err := a.groupsOf(ctx, path.namespace)
	if err != nil {
		return err
	}
	groups := all[path.namespace]
	i := slices.IndexFunc(groups, func(g rulegroups.Group) bool { return g.Name == path.group })
	if i < 0 {
		return rule.ErrNoGroup
	}
	return sendYAML(ctx, x, r, groups[i])
}

func sendYAML(ctx context.Context, x *response.Exchange, r *http.Request, value any) error {
	return x.Stream(ctx, r, "application/yaml", response.PieceBytes, func(t *response.Encoder) {
		t.Finish(rulegroups.Write(t, value))
	})
}

// postGroup adds or replaces a group. Clients send YAML without a Content-Type.
func (a *API) postGroup(ctx context.Context, x *response.Exchange, r *http.Request, path groupPath) error {
	text, err := readBody(x, r, a.config.Bodies, rulegroups.FileBytesMax, rulegroups.ErrTooLarge)
	if err != nil {
		return err
	}
	release, err := a.config.Bodies.Borrow(yamllimit.DecodingBytes(text))
	if err != nil {
		return err
	}
	defer release()
	group, err := a.ports.Rules.SetGroup(ctx, path.namespace, text)
	if err == nil {
		x.Changes("group", group)
	}
	return sendAccepted(x, r, err)
}

func (a *API) deleteGroup(ctx context.Context, x *response.Exchange, r *http.Request, path groupPath) error {
	return sendAccepted(x, r, a.ports.Rules.RemoveGroup(ctx, path.namespace, path.group))
}

func (a *API) deleteNamespace(ctx context.Context, x *response.Exchange, r *http.Request, path groupPath) error {
	return sendAccepted(x, r, a.ports.Rules.RemoveFile(ctx, path.namespace))
}

// sendAccepted responds to a change as Mimir does, unless it failed with err.
func sendAccepted(x *response.Exchange, r *http.Request, err error) error {
	if err == nil {
		x.SendJSON(r, http.StatusAccepted, []byte(`{"status":"success"}`))
	}
	return err
}

// rulerBuildInfo is buildInfo with the feature by which Grafana detects the ruler API. It hides the feature from
// callers who may not read rules, for whom Grafana's probe of that API would fail.
func rulerBuildInfo(x *response.Exchange, r *http.Request, _ map[string]string) error {
	info := buildInfoData()
	info["features"] = map[string]string{"ruler_config_api": strconv.FormatBool(x.Caller.May(access.ReadAll))}
	return sendData(x, r, info)
}

// namespacedRules serves the state of the groups that the ruler API lists. Grafana joins the two by file, which is
// therefore the namespace, and takes any other group for one that is being deleted.
func (a *API) namespacedRules(x *response.Exchange, r *http.Request, _ map[string]string) error {
	return a.sendRules(x, r, func(all []rule.GroupStatus) (groups []rule.GroupStatus) {
		for _, g := range all {
			if namespace, found := strings.CutPrefix(g.File, rule.FileOfAPI("")); found {
				g.File = namespace
				groups = append(groups, g)
			}
		}
		return groups
	})
}
