package guess

import "github.com/raftmetrics/raftmetrics/domain/metric"

// Remedy is a piece of advice: when it applies, and the import that carries it out. Without flags or a deletion,
// it is only a hint.
type Remedy struct {
	Choice

	// File is the only file to import, unless it is empty.
	File string
	// Deletion must come first, unless it is nil, because the rows are stored already in another way.
	Deletion *Deletion
	// Obstacle says why no such deletion is safe, although one is needed. The remedy then cannot be carried out.
	Obstacle string
}

// Remedies returns those for choices that need no deletion.
func Remedies(choices ...Choice) (remedies []Remedy) {
	for _, c := range choices {
		remedies = append(remedies, Remedy{Choice: c})
	}
	return remedies
}

// Deletion removes the stored rows of an input, and nothing else.
type Deletion struct {
	Selection

	Samples int // that the server has counted
}

// Selection selects the samples of some metrics between two times, inclusive.
type Selection struct {
	Metrics []string
	// Tags has the allowed values of each key that it names. The empty value allows series without the key.
	Tags     []metric.Tag
	From, To metric.Timestamp
}
