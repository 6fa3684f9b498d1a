// Package reference compares the pages in docs/reference with the health problems, errors and alerts in the source.
// It parses the source instead of linking the server, so it also finds what no test provokes.
package reference
