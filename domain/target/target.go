// Package target defines the status of scrape targets, the failures of a node's Prometheus configuration, and the
// deduplication of two scrapes in one interval.
package target

import "time"

// Health is the outcome of a target's last scrape.
type Health string

// The values, as Prometheus names them.
const (
	Unknown Health = "unknown" // it was not scraped yet
	Up      Health = "up"
	Down    Health = "down"
)

// Status is a target as the node that scrapes it sees it.
type Status struct {
	Job        string
	URL        string            // that is scraped, without a password
	Labels     map[string]string // of its series
	Discovered map[string]string // its labels before relabeling
	Node       string            // that scrapes it
	Health     Health
	Error      string        // why it is down, or why samples of a target that is up were dropped
	Since      time.Time     // when Health began, as far as the node knows; zero while it is unknown
	LastScrape time.Time     // when it began
	Took       time.Duration // the last scrape
	Interval   time.Duration
	Timeout    time.Duration
	Samples    int // that the last scrape stored
}

// Dropped are targets that relabeling removes. All nodes find the same ones.
type Dropped struct {
	Job        string
	Discovered map[string]string
}

// Report is a node's view of its targets.
type Report struct {
	Active       []Status       // that the node scrapes, by job and URL
	Dropped      []Dropped      // by job, at most as many as the job's configuration keeps
	DroppedCount map[string]int // all of them, by job
	Destinations []Destination  // of remote_write
}
