package cluster

import "slices"

// Member is one replica in a group's Raft configuration, as its leader sees it.
type Member struct {
	ID       ReplicaID
	Learner  bool // receives the log, does not vote
	CaughtUp bool // close enough to the leader's log to vote without stalling commits
	Active   bool // heard from within an election timeout
}

// Configuration is a group's Raft configuration as its leader sees it.
type Configuration struct {
	Leader  ReplicaID
	Joint   bool     // a change is in progress or not yet known to the members; no other may start
	Members []Member // ascending by ID
}

// StepKind is what a leader does next to bring its group's configuration to its placement.
type StepKind uint8

// The kinds of steps.
const (
	// StepWait means that no step is possible yet.
	StepWait StepKind = iota
	// StepSettled means that the configuration holds exactly the placement's replicas, all as voters.
	StepSettled
	// StepAddLearner adds Replica as a learner.
	StepAddLearner
	// StepRemoveLearner removes Replica, a learner that is not wanted.
	StepRemoveLearner
	// StepTransfer hands leadership to Replica, because the leader itself is to be removed.
	StepTransfer
	// StepSwap makes Promote voters and removes Remove in one joint change.
	StepSwap
)

// Step is one change of a configuration.
type Step struct {
	Kind    StepKind
	Replica ReplicaID
	Promote []ReplicaID
	Remove  []ReplicaID
}

// NextStep returns the next change of configuration c on the way to placement p. The leader of the Raft group carries
// it out, and then calls NextStep again:
//
//  1. Remove learners that are not in the placement.
//  2. Add the missing replicas as learners.
//  3. Swap learners that are caught up for voters that are not in the placement, in one joint change (Raft thesis,
//     section 4.3). So the group never has fewer voters than wanted, and no replica votes without the log.
//
// A learner that does not catch up delays only the removal of one voter. A leader that has to leave first transfers its
// leadership.
func NextStep(p Placement, c Configuration) Step {
	if c.Joint {
		return Step{Kind: StepWait}
	}
	wanted := func(id ReplicaID) bool {
		return slices.ContainsFunc(p.Replicas, func(r Replica) bool { return r.ID == id })
	}
	var ready, behind, unwanted []ReplicaID
	var successor ReplicaID
	for _, m := range c.Members {
		switch {
		case m.Learner && !wanted(m.ID):
			return Step{Kind: StepRemoveLearner, Replica: m.ID}
		case m.Learner && m.CaughtUp && m.Active:
			ready = append(ready, m.ID)
		case m.Learner:
			behind = append(behind, m.ID)
		case !wanted(m.ID) && !m.Active:
			unwanted = slices.Insert(unwanted, 0, m.ID) // remove inactive voters first
		case !wanted(m.ID):
			unwanted = append(unwanted, m.ID)
		case m.Active && m.CaughtUp && successor == 0:
			successor = m.ID
		}
	}
	for _, r := range p.Replicas {
		if !slices.ContainsFunc(c.Members, func(m Member) bool { return m.ID == r.ID }) {
			return Step{Kind: StepAddLearner, Replica: r.ID}
		}
	}
	if len(behind) > 0 {
		unwanted = unwanted[:min(len(unwanted), len(ready))]
	}
	switch {
	case len(ready) > 0 || len(unwanted) > 0:
	case len(behind) > 0:
		return Step{Kind: StepWait}
	default:
		return Step{Kind: StepSettled}
	}
	if slices.Contains(unwanted, c.Leader) && successor != 0 {
		return Step{Kind: StepTransfer, Replica: successor}
	}
	return Step{Kind: StepSwap, Promote: ready, Remove: unwanted}
}
