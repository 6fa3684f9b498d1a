// Package join brings nodes together in a cluster.
//
// A node without a cluster is either adopted by a member or founds a cluster itself. Founder founds one with the hosts
// of a control node. Recruiter runs on every member and adopts waiting nodes. Both first check that a node can be a
// member, and otherwise send it the reason, so that it appears in the log of the node that has to be changed.
package join
