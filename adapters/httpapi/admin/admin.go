// Package admin serves the part of the native API that shows and changes the cluster: its nodes, retention, archive and
// backups, running queries, rules, notifications and dashboards.
package admin

import (
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/access"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/admission"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/reading"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/routes"
	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// Config configures an API.
type Config struct {
	Bodies *admission.Bodies
	// DashboardAccount is charged with decoding and storing dashboards. It may be nil.
	DashboardAccount aggregate.MemoryBudget
}

// Ports are the use cases behind the API.
type Ports struct {
	Reads         reading.Tracker
	Cluster       inbound.Cluster
	Storage       inbound.Storage
	Archive       inbound.Archive
	Running       inbound.Running
	Rules         inbound.Rules
	Dashboards    inbound.Dashboards
	Targets       inbound.Targets
	Notifications inbound.Notifications
	Routing       inbound.Routing
	Summaries     inbound.Summaries
	Separations   inbound.Separations
	Now           func() time.Time
}

// API serves the requests of operators.
type API struct {
	config Config
	ports  Ports // set once, before an endpoint runs
}

// New returns an API without ports.
func New(config Config) *API { return &API{config: config} }

// SetPorts connects the use cases.
func (a *API) SetPorts(ports Ports) { a.ports = ports }

// Routes returns the route table. ready wraps endpoints that need the ports.
func (a *API) Routes(ready func(routes.Endpoint) routes.Endpoint) routes.Table {
	return routes.Table{
		"/queries":      {Methods: routes.Get(access.ReadAll, ready(a.getQueries))},
		"/queries/{id}": {Methods: routes.Delete(access.Admin, ready(a.deleteQuery))},

		"/senders":      {Methods: routes.Get(access.ReadAll, ready(a.getSeparations))},
		"/senders/{id}": {Methods: routes.Delete(access.Admin, ready(a.deleteSeparation))},

		"/rules": {Methods: routes.Get(access.ReadAll, ready(a.getRuleFiles))},
		"/rules/{name}": {Methods: routes.Get(access.ReadAll, ready(a.getRuleFile)).
			Put(access.Admin, ready(a.putRuleFile)).
			Delete(access.Admin, ready(a.deleteRuleFile))},
		"/rules/{name}/groups":   {Methods: routes.Get(access.ReadAll, ready(a.getRuleGroups))},
		"/rules/{name}/edit":     {Methods: routes.Post(access.Admin, ready(a.postRuleEdit))},
		"/rules/{name}/evaluate": {Methods: routes.Post(access.Admin, ready(a.postBackfill))},

		"/dashboards": {Methods: routes.Get(access.Read, ready(a.getDashboards)).
			Post(access.Admin, ready(a.postDashboard))},
		"/dashboards/{name}": {Methods: routes.Get(access.Read, ready(a.getDashboard)).
			Put(access.Admin, ready(a.putDashboard)).
			Delete(access.Admin, ready(a.deleteDashboard))},

		"/alerts/notifications": {Methods: routes.Get(access.ReadAll, ready(a.getNotifications))},

		"/alerts/test": {Methods: routes.Post(access.Admin, ready(a.postTestAlert))},

		"/summary/alerts":  {Methods: routes.Get(access.Read, ready(a.getAlertSummary))},
		"/summary/targets": {Methods: routes.Get(access.ReadAll, ready(a.getTargetSummary))},
		"/summary/ingest":  {Methods: routes.Get(access.ReadAll, ready(a.getIngestSummary))},

		"/cluster":            {Methods: routes.Get(access.ReadAll, ready(a.getCluster))},
		"/cluster/nodes":      {Methods: routes.Post(access.Admin, ready(a.postNode))},
		"/cluster/nodes/{id}": {Methods: routes.Delete(access.Admin, ready(a.deleteNode))},
		"/cluster/key":        {Methods: routes.Post(access.Admin, ready(a.postKey))},
		"/cluster/rebalance":  {Methods: routes.Post(access.Admin, ready(a.postRebalance))},
		"/cluster/upgrade":    {Methods: routes.Post(access.Admin, ready(a.postUpgrade))},
		"/cluster/retention": {Methods: routes.Get(access.ReadAll, ready(a.getRetention)).
			Put(access.Admin, ready(a.putRetention))},
		"/cluster/flush":  {Methods: routes.Post(access.Admin, ready(a.postFlush))},
		"/cluster/backup": {Methods: routes.Get(access.Admin, ready(a.getBackup))},
		"/cluster/verify": {Methods: routes.Get(access.Admin, ready(a.getVerify))},

		"/cluster/backup/increment": {Methods: routes.Post(access.Admin, ready(a.postIncrement))},

		"/cluster/archive": {Methods: routes.Get(access.ReadAll, ready(a.getArchive)).
			Put(access.Admin, ready(a.putArchive)).Delete(access.Admin, ready(a.deleteArchive))},
		"/cluster/archive/verify": {Methods: routes.Post(access.Admin, ready(a.postArchiveVerify))},
		"/cluster/archive/adopt":  {Methods: routes.Post(access.Admin, ready(a.postArchiveAdopt))},
		"/cluster/archive/forget": {Methods: routes.Post(access.Admin, ready(a.postArchiveForget))},
		"/cluster/archive/detach": {Methods: routes.Post(access.Admin, ready(a.postArchiveDetach))},
		"/cluster/archive/reopen": {Methods: routes.Post(access.Admin, ready(a.postArchiveReopen))},

		"/cluster/retention/preview": {Methods: routes.Post(access.ReadAll, ready(a.postPreview))},
		"/cluster/retention/confirm": {Methods: routes.Get(access.ReadAll, ready(a.getBacklog)).
			Post(access.Admin, ready(a.postConfirm))},
	}
}
