package scrape

import (
	"math"

	"github.com/prometheus/prometheus/model/histogram"
)

// reduceResolution merges buckets of a native histogram until it satisfies the job's limits.
func (a *response) reduceResolution(h *histogram.Histogram, fh *histogram.FloatHistogram) error {
	job := a.job.config
	finest, limit := finestSchema(job.NativeHistogramMinBucketFactor), int(job.NativeHistogramBucketLimit)
	schema, buckets, reduce := func() int32 { return fh.Schema }, func() int {
		return len(fh.PositiveBuckets) + len(fh.NegativeBuckets)
	}, fh.ReduceResolution
	if h != nil {
		schema, buckets, reduce = func() int32 { return h.Schema }, func() int {
			return len(h.PositiveBuckets) + len(h.NegativeBuckets)
		}, h.ReduceResolution
	}
	if histogram.IsExponentialSchemaReserved(schema()) && schema() > finest {
		if err := reduce(finest); err != nil {
			return err
		}
	}
	for limit > 0 && buckets() > limit {
		if !histogram.IsExponentialSchema(schema()) || schema() <= histogram.ExponentialSchemaMin {
			return errBuckets
		}
		if err := reduce(schema() - 1); err != nil {
			return err
		}
	}
	return nil
}

// finestSchema returns the greatest schema whose buckets grow by at least factor.
func finestSchema(factor float64) int32 {
	if factor <= 1 {
		return histogram.ExponentialSchemaMax
	}
	schema := math.Floor(-math.Log2(math.Log2(factor)))
	return int32(min(max(schema, float64(histogram.ExponentialSchemaMin)), float64(histogram.ExponentialSchemaMax)))
}
