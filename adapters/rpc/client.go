package rpc

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"

	"connectrpc.com/connect"

	"github.com/raftmetrics/raftmetrics/adapters/rpc/frame"
	"github.com/raftmetrics/raftmetrics/adapters/rpc/link"
	"github.com/raftmetrics/raftmetrics/adapters/rpc/stream"
	"github.com/raftmetrics/raftmetrics/adapters/rpc/workerpb"
	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/consistency"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// CallsMax bounds the calls that one client has in flight; further ones wait within their contexts.
const CallsMax = 256

var _ outbound.Node = (*Client)(nil)

// Client calls one other node. It connects when it is first used, and keeps one connection for proposals to
// shards and one for everything else. It is safe for concurrent use.
type Client struct {
	node      cluster.NodeID
	conn      *conn[*http.ClientConn]
	proposals *conn[*stream.Proposals]
	rpc       workerpb.WorkerClient
	dial      func(context.Context, link.Purpose) (net.Conn, error)
	features  outbound.Features
	calls     chan struct{} // one value for each call in flight
}

// NewClient returns a client of node; dial opens an authenticated connection to it for link.RPC,
// link.Proposals or link.Snapshot.
func NewClient(node cluster.NodeID, dial func(context.Context, link.Purpose) (net.Conn, error), features outbound.Features) *Client {
	c := &Client{node: node, dial: dial, features: features, calls: make(chan struct{}, CallsMax)}
	c.conn = newHTTPConn(func(ctx context.Context) (net.Conn, error) { return dial(ctx, link.RPC) })
	c.proposals = newConn(func(ctx context.Context) (*stream.Proposals, error) {
		conn, err := dial(ctx, link.Proposals)
		if err != nil {
			return nil, err
		}
		return stream.NewProposals(conn), nil
	}, (*stream.Proposals).Usable)
	c.rpc = workerpb.NewWorkerClient(caller{}, "http://node",
		connect.WithReadMaxBytes(responseBytesMax), connect.WithSendMaxBytes(requestBytesMax),
		connect.WithAcceptCompression("gzip", nil, nil))
	return c
}

// Close ends the calls in flight.
func (c *Client) Close() {
	c.conn.Close()
	c.proposals.Close()
}

// connKey is the key of a call's connection in its context.
type connKey struct{}

// caller sends connect's requests over the connection that call chose.
type caller struct{}

var errNoConn = errors.New("a call was made without a connection")

// Do implements connect.HTTPClient.
func (caller) Do(req *http.Request) (*http.Response, error) {
	open, ok := req.Context().Value(connKey{}).(*http.ClientConn)
	if !ok {
		return nil, errNoConn
	}
	return open.RoundTrip(req)
}

// call makes one call. Its error is a *fault.Error. sent is false when the request certainly did not arrive.
func call[Request, Response any](
	ctx context.Context, c *Client, method func(context.Context, *Request) (*Response, error), request *Request,
) (response *Response, sent bool, err error) {
	select {
	case c.calls <- struct{}{}:
		defer func() { <-c.calls }()
	case <-ctx.Done():
		return nil, false, c.unreachable(ctx.Err())
	}
	open, err := c.conn.get(ctx)
	if err != nil {
		return nil, false, c.unreachable(err)
	}
	// From here on it is unknown whether the request was sent.
	response, err = method(context.WithValue(ctx, connKey{}, open), request)
	if err == nil {
		return response, true, nil
	}
	if f := decodeFault(err); f != nil {
		return nil, true, f
	}
	if ctx.Err() != nil {
		err = ctx.Err()
	}
	return nil, true, c.unreachable(err)
}

// codeUnreachable is the code of a call without an answer.
const codeUnreachable = "node_unreachable"

// unreachable returns the error of a call that the other node did not answer.
func (c *Client) unreachable(err error) *fault.Error {
	if errors.Is(err, context.DeadlineExceeded) || errors.Is(err, context.Canceled) {
		return outbound.FaultOf(err)
	}
	return fault.Wrap(err, fault.Unavailable, codeUnreachable, "node "+c.node.String()+" does not answer; try again")
}

// Propose implements outbound.Proposer at the node, which must lead the shard. It returns ErrNotProposed only when
// the command certainly did not get into a log: the node answered so, or nothing was sent to it.
func (c *Client) Propose(ctx context.Context, id shard.ID, command []byte) ([]byte, error) {
	return c.ask(ctx, frame.Propose, id, command)
}

// ProposeEach implements outbound.BatchProposer at the node, which must lead the shards.
func (c *Client) ProposeEach(ctx context.Context, commands []outbound.ShardCommand, answered func(int, []byte, error)) {
	c.askEach(ctx, frame.Propose, commands, answered)
}

// Claim implements outbound.Proposer at the node, which must lead the shard.
func (c *Client) Claim(ctx context.Context, id shard.ID, claim []byte) ([]byte, error) {
	kind := frame.Claim
	if !c.features.Enabled(cluster.Claims) {
		kind, claim = stream.OldClaim(claim)
	}
	return c.ask(ctx, kind, id, claim)
}

// ask sends one proposal or claim.
func (c *Client) ask(ctx context.Context, kind frame.Kind, id shard.ID, data []byte) (outcome []byte, err error) {
	c.askEach(ctx, kind, []outbound.ShardCommand{{Shard: id, Command: data}}, func(_ int, response []byte, failure error) { outcome, err = response, failure })
	return outcome, err
}

// askEach sends proposals or claims as one call.
func (c *Client) askEach(ctx context.Context, kind frame.Kind, commands []outbound.ShardCommand, answered func(int, []byte, error)) {
	select {
	case c.calls <- struct{}{}:
		defer func() { <-c.calls }()
	case <-ctx.Done():
	}
	var open *stream.Proposals
	err := ctx.Err()
	if err == nil {
		open, err = c.proposals.get(ctx)
	}
	if err == nil {
		err = open.Ask(ctx, kind, commands, func(i int, outcome []byte, err error) {
			if err != nil {
				if _, response := errors.AsType[*fault.Error](err); !response {
					err = c.unreachable(err)
				}
				err = c.unproposed(true, err)
			}
			answered(i, outcome, err)
		})
	}
	for i := 0; err != nil && i < len(commands); i++ {
		answered(i, nil, c.unproposed(false, c.unreachable(err)))
	}
}

// ProposeMeta replicates a change of the cluster's state at the node, which must lead the meta group.
// Its errors are those of Propose.
func (c *Client) ProposeMeta(ctx context.Context, command []byte) ([]byte, error) {
	response, sent, err := call(ctx, c, c.rpc.ProposeMeta, &workerpb.ProposeMetaRequest{Command: command})
	if err != nil {
		return nil, c.unproposed(sent, err)
	}
	return response.GetOutcome(), nil
}

// unproposed makes the error of a proposal say what became of the command.
func (c *Client) unproposed(sent bool, err error) error {
	var response *fault.Error
	switch {
	case !sent:
		return fmt.Errorf("propose at node %s: %w", c.node, outbound.ErrNotProposed.WithCause(err))
	case errors.As(err, &response) && conclusive(response):
		return fmt.Errorf("propose at node %s: %w", c.node, err)
	}
	return fmt.Errorf("propose at node %s: %w", c.node, outbound.ErrAmbiguous.WithCause(err))
}

// conclusive reports whether the other node's answer itself says what became of a proposal.
func conclusive(f *fault.Error) bool {
	if errors.Is(f, outbound.ErrNotProposed) || errors.Is(f, outbound.ErrAmbiguous) {
		return true
	}
	// A Proposer that refuses a command for one of these reasons did not propose it.
	switch f.Kind() {
	case fault.Exhausted, fault.TooLarge, fault.Conflict, fault.Invalid, fault.DiskFull:
		return true
	default:
		return false
	}
}

// Partials implements outbound.ShardQuerier at the node, over the replicas there.
func (c *Client) Partials(ctx context.Context, read consistency.Read, q aggregate.Query) (aggregate.Table, error) {
	response, _, err := call(ctx, c, c.rpc.Partials, &workerpb.PartialsRequest{Read: encodeRead(read), Query: encodeQuery(q)})
	var table aggregate.Table
	if err == nil {
		table, err = decodeTable(response.GetTable(), q)
	}
	if err != nil {
		return aggregate.Table{}, fmt.Errorf("partials of node %s: %w", c.node, err)
	}
	return table, nil
}

// Latest implements outbound.ShardQuerier at the node, over the replicas there.
func (c *Client) Latest(ctx context.Context, read consistency.Read, name metric.Metric, matchers metric.Matchers) (metric.Sample, bool, error) {
	response, _, err := call(ctx, c, c.rpc.Latest, &workerpb.LatestRequest{
		Read: encodeRead(read), Metric: name.String(), Matchers: encodeMatchers(matchers),
	})
	if err == nil && response.GetSample() == nil {
		return metric.Sample{}, false, nil
	}
	var sample metric.Sample
	if err == nil {
		sample, err = decodeSample(response.GetSample())
	}
	if err != nil {
		return metric.Sample{}, false, fmt.Errorf("latest of node %s: %w", c.node, err)
	}
	return sample, true, nil
}

// ListSeries implements outbound.ShardQuerier at the node, over the replicas there.
func (c *Client) ListSeries(ctx context.Context, read consistency.Read, l metric.Listing) ([]string, error) {
	request := encodeListing(l)
	request.Read = encodeRead(read)
	response, _, err := call(ctx, c, c.rpc.ListSeries, request)
	var items []string
	if err == nil {
		items, err = decodeItems(response.GetItems(), l)
	}
	if err != nil {
		return nil, fmt.Errorf("series of node %s: %w", c.node, err)
	}
	return items, nil
}

// Report implements outbound.Node at the node.
func (c *Client) Report(ctx context.Context, report outbound.NodeReport) (outbound.ReportReply, error) {
	response, _, err := call(ctx, c, c.rpc.Report, encodeReport(report))
	var reply outbound.ReportReply
	if err == nil {
		reply, err = decodeReply(response)
	}
	switch rejection, _ := errors.AsType[*link.RejectionError](err); link.ReasonOf(err) {
	case link.NotAMember:
		err = fault.New(fault.Forbidden, string(rejection.Reason), rejection.Message)
	case link.Removed:
		err = fault.New(fault.NotFound, string(rejection.Reason), rejection.Message)
	default:
	}
	if err != nil {
		return outbound.ReportReply{}, fmt.Errorf("report to node %s: %w", c.node, err)
	}
	return reply, nil
}

// Reports implements outbound.Node at the node.
func (c *Client) Reports(ctx context.Context) ([]outbound.HeardReport, error) {
	response, _, err := call(ctx, c, c.rpc.Reports, &workerpb.ReportsRequest{})
	var reports []outbound.HeardReport
	if err == nil {
		reports, err = decodeHeard(response)
	}
	if err != nil {
		return nil, fmt.Errorf("reports of node %s: %w", c.node, err)
	}
	return reports, nil
}

// Shards returns the status of the node's replicas. One of release 03c388b does not know the call.
func (c *Client) Shards(ctx context.Context) ([]outbound.ShardStatus, error) {
	response, _, err := call(ctx, c, c.rpc.Shards, &workerpb.ShardsRequest{})
	if err != nil {
		return nil, fmt.Errorf("replicas of node %s: %w", c.node, err)
	}
	return decodeStatus(response.GetShards()), nil
}

// TakeSnapshot implements outbound.Node at the node, over a connection of its own.
func (c *Client) TakeSnapshot(ctx context.Context, id shard.ID, use func(outbound.ShardSnapshot, io.Reader) error) error {
	dial := func(ctx context.Context) (net.Conn, error) {
		conn, err := c.dial(ctx, link.Snapshot)
		if err != nil {
			return nil, fault.Wrap(err, fault.Unavailable, codeUnreachable, "node "+c.node.String()+" does not answer")
		}
		return conn, nil
	}
	return stream.TakeSnapshot(ctx, dial, id, use)
}

// Flush implements outbound.Node at the node. It takes as long as ctx and the node allow. When the connection
// breaks meanwhile it retries once: a flush may take minutes, in which a healthy node may lose a connection, and
// nothing is flushed twice.
func (c *Client) Flush(ctx context.Context) error {
	_, sent, err := call(ctx, c, c.rpc.Flush, &workerpb.FlushRequest{})
	if err != nil && sent && fault.From(err).Code() == codeUnreachable {
		_, _, err = call(ctx, c, c.rpc.Flush, &workerpb.FlushRequest{})
	}
	if err != nil {
		return fmt.Errorf("flush node %s: %w", c.node, err)
	}
	return nil
}

// DigestAt implements outbound.Node at the node. It takes as long as ctx and the node allow.
func (c *Client) DigestAt(ctx context.Context, id shard.ID, mark uint64) (outbound.ReplicaDigest, error) {
	response, _, err := call(ctx, c, c.rpc.Digest, &workerpb.DigestRequest{Shard: uint32(id), Mark: mark})
	if err != nil {
		return outbound.ReplicaDigest{}, fmt.Errorf("digest of shard %s on node %s: %w", id, c.node, err)
	}
	return outbound.ReplicaDigest{Index: response.GetIndex(), Digest: response.GetDigest()}, nil
}
