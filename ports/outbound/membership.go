package outbound

// Membership makes a node a member of its cluster. The node stores it before it acts as a member.
type Membership struct {
	ClusterID string
	// Key is the cluster's secret key. It gives access to all data of the cluster.
	Key []byte
	// Address is the address of the node in the cluster state.
	Address string
	// Listen is where the node listened when it got this address, or "" if unknown. At another one the address is
	// invalid.
	Listen string
	// Founding is the encoded state that the cluster was founded with.
	Founding []byte
	// LogCreated reports that the Raft log was created. When the log is missing afterwards, it was lost, and with it
	// the votes of all replicas on the node.
	LogCreated bool
	// Recovered reports that a restore or a recovery has founded the cluster, as the successor of another one.
	Recovered bool
}
