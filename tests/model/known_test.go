package model

// fixedSinceRelease lists the steps that the last release lacks or gets wrong. They wait until no node runs it.
var fixedSinceRelease = []string{"read-sql-histograms", "recorded-late"}
