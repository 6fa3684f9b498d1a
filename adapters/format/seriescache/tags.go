package seriescache

import (
	"strconv"

	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// ErrTooManyTags is the error of a parser that stops at the first tag beyond metric.TagsMax.
var ErrTooManyTags = fault.Field("tags", "holds too many tags", "at most "+strconv.Itoa(metric.TagsMax))
