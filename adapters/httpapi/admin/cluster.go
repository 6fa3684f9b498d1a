package admin

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"strings"

	"github.com/raftmetrics/raftmetrics/adapters/format/params"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/admission"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/response"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// adminBodyBytesMax bounds the body of an administrative request.
const adminBodyBytesMax = 4 << 10

// getCluster serves the cluster overview.
func (a *API) getCluster(x *response.Exchange, r *http.Request, _ map[string]string) error {
	return serveAdmin(x, r, a.ports.Cluster.Overview, overviewJSONOf)
}

// postNode adds a waiting node to the cluster.
func (a *API) postNode(x *response.Exchange, r *http.Request, _ map[string]string) error {
	address, err := a.readAddress(x, r)
	if err != nil {
		return err
	}
	x.Changes("address", address)
	ctx, cancel, err := adminContext(x, r)
	if err != nil {
		return err
	}
	defer cancel()
	added, err := a.ports.Cluster.AddNode(ctx, address)
	if err != nil {
		return err
	}
	status := http.StatusOK
	if added.New {
		status = http.StatusCreated
	}
	return x.SendValue(r, status, struct {
		identityJSON
		Warnings []string `json:"warnings,omitempty"`
	}{identityJSONOf(added.Node), added.Warnings})
}

// deleteNode drains a node and removes it.
func (a *API) deleteNode(x *response.Exchange, r *http.Request, vars map[string]string) error {
	id, err := cluster.NewNodeID(vars["id"])
	if err != nil {
		return fault.New(fault.NotFound, "unknown_node", "a node cannot have this id; GET /cluster lists the nodes")
	}
	ctx, cancel, err := adminContext(x, r)
	if err != nil {
		return err
	}
	defer cancel()
	removal, err := a.ports.Cluster.RemoveNode(ctx, id)
	if err != nil {
		return err
	}
	if removal.Gone {
		x.WriteHeader(http.StatusNoContent)
		return nil
	}
	return x.SendValue(r, http.StatusAccepted,
		removalJSON{ID: id.String(), State: "draining", Replicas: removal.Replicas})
}

// postKey rotates the key that the nodes share.
func (a *API) postKey(x *response.Exchange, r *http.Request, _ map[string]string) error {
	ctx, cancel, err := adminContext(x, r)
	if err != nil {
		return err
	}
	defer cancel()
	change, err := a.ports.Cluster.ChangeKey(ctx)
	if err != nil {
		return err
	}
	if !change.Pending {
		return x.SendValue(r, http.StatusOK, keyChangeJSON{State: "changed"})
	}
	waits := make([]string, len(change.WaitsFor))
	for i, id := range change.WaitsFor {
		waits[i] = id.String()
	}
	return x.SendValue(r, http.StatusAccepted, keyChangeJSON{State: "changing", WaitsFor: waits})
}

// postRebalance starts the moves that even out the replicas.
func (a *API) postRebalance(x *response.Exchange, r *http.Request, _ map[string]string) error {
	return serveAdmin(x, r, a.ports.Cluster.Rebalance, rebalanceJSONOf)
}

// postUpgrade enables the newest formats that all nodes can read.
func (a *API) postUpgrade(x *response.Exchange, r *http.Request, _ map[string]string) error {
	return serveAdmin(x, r, a.ports.Cluster.Upgrade, func(level cluster.FormatLevel) upgradeJSON {
		return upgradeJSON{FormatLevel: level}
	})
}

// postFlush makes every node flush and compact its data, which may rewrite much of it.
func (a *API) postFlush(x *response.Exchange, r *http.Request, _ map[string]string) error {
	ctx, cancel, err := adminContextWithDefault(x, r, TimeoutMax)
	if err != nil {
		return err
	}
	defer cancel()
	if err := a.ports.Storage.Flush(ctx); err != nil {
		return err
	}
	return x.SendValue(r, http.StatusOK, flushJSON{Flushed: true})
}

// getVerify compares the replicas of every shard.
func (a *API) getVerify(x *response.Exchange, r *http.Request, _ map[string]string) error {
	p, err := params.Parse(r, "timeout")
	if err != nil {
		return err
	}
	timeout, err := p.Timeout()
	if err != nil {
		return err
	}
	ctx, cancel := longContext(x, r, min(cmp.Or(timeout, TimeoutDefault), VerifyTimeoutMax))
	defer cancel()
	verification, err := a.ports.Storage.Verify(ctx)
	if err != nil {
		return err
	}
	return x.SendValue(r, http.StatusOK, verificationJSONOf(verification))
}

// pathName decodes the path variable "name".
func pathName(vars map[string]string) (string, error) {
	name, err := url.PathUnescape(vars["name"])
	if err != nil {
		return "", fault.Field("name", "has an invalid escape in the path", "%XX with two hexadecimal digits")
	}
	return name, nil
}

// readAddress reads {"address":"host:port"}.
func (a *API) readAddress(x *response.Exchange, r *http.Request) (string, error) {
	if lines, err := admission.IsNDJSON(r.Header); err != nil || lines {
		return "", fault.New(fault.Unsupported, "unsupported_media_type",
			"cannot read this Content-Type here; send application/json")
	}
	body, done := a.config.Bodies.SmallBody(x, r, adminBodyBytesMax)
	defer done()
	decoder := json.NewDecoder(body)
	members := map[string]json.RawMessage{}
	if err := decoder.Decode(&members); err != nil {
		return "", fault.Wrap(err, fault.Invalid, "invalid_json",
			fmt.Sprintf(`the body is not a JSON object of at most %d bytes; send {"address":"host:port"}`,
				adminBodyBytesMax))
	}
	var unknown []string
	for name := range members {
		if name != "address" {
			unknown = append(unknown, name)
		}
	}
	if unknown != nil {
		return "", fault.Field(strings.Join(unknown, ", "), "is unknown", "only address")
	}
	var address string
	if err := json.Unmarshal(members["address"], &address); err != nil {
		return "", fault.Field("address", "is missing or not a string", "host:port")
	}
	return address, nil
}
