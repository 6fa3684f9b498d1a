package promconfig

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"

	"github.com/prometheus/prometheus/config"
	"go.yaml.in/yaml/v2"

	"github.com/raftmetrics/raftmetrics/adapters/format/yamlhint"
	"github.com/raftmetrics/raftmetrics/domain/target"
)

// addJobFile adds the jobs of one of scrape_config_files. An invalid or unreadable file keeps its previous jobs.
func (r *reader) addJobFile(f File) {
	before, skipped := len(r.setup.Config.ScrapeConfigs), len(r.setup.Skipped)
	err := yamlhint.Add(r.readJobFile(f), f.Content)
	r.explainSkipped(skipped, f.Name+": ", f.Content)
	if err != nil {
		r.setup.Err = errors.Join(r.setup.Err, fmt.Errorf("%s: %w", f.Name, err))
	}
	if err != nil || f.Content == nil {
		for _, job := range r.previous.included[f.Path] {
			r.addJob(job)
		}
	}
	r.setup.included[f.Path] = slices.Clone(r.setup.Config.ScrapeConfigs[before:])
}

func (r *reader) readJobFile(f File) error {
	r.file = f.Name
	root, err := parseTree(f.Content)
	if err != nil {
		return err
	}
	r.checkSecrets(f.Name+": ", f.Content)
	jobs, _ := take(root, "scrape_configs")
	for i := 0; i < len(root.Content); i += 2 {
		key := root.Content[i]
		r.skipField(subject{part: target.PartFile, where: f.Name + ": "}, root, field{key.Line, key.Value})
		if jobs == nil {
			return fmt.Errorf("line %d: expected scrape_configs, found %s", key.Line, key.Value)
		}
	}
	return r.addJobs(f.Name+": ", filepath.Dir(f.Path), jobs)
}

// addJobs adds a list of jobs. prefix names their file in messages, and their paths are relative to dir. An invalid job
// keeps its previous version or is skipped.
func (r *reader) addJobs(prefix, dir string, list *node) error {
	if list == nil || isNull(list) {
		return nil
	}
	if !isList(list) {
		return fmt.Errorf("line %d: scrape_configs is not a list of jobs", list.Line)
	}
	for _, n := range list.Content {
		name := stringOf(n, "job_name")
		of := subject{part: target.PartJob, job: name, where: fmt.Sprintf("%sjob %q, ", prefix, name)}
		job, err := r.job(of, dir, n)
		old := slices.IndexFunc(r.previous.Config.ScrapeConfigs, func(job *config.ScrapeConfig) bool {
			return err != nil && job.JobName == name
		})
		switch {
		case r.jobs[name] || err == nil && r.jobs[job.JobName]:
			r.fail(of, "line %d: the job is skipped: another one has its name", n.Line)
		case err == nil:
			r.addJob(job)
		case old >= 0:
			r.fail(of, "line %d: the job keeps its previous version: %v", n.Line, err)
			r.addJob(r.previous.Config.ScrapeConfigs[old])
		default:
			r.fail(of, "line %d: the job is skipped: %v", n.Line, err)
		}
	}
	return nil
}

// addJob adds a job unless its name is taken.
func (r *reader) addJob(job *config.ScrapeConfig) {
	if !r.jobs[job.JobName] {
		r.jobs[job.JobName] = true
		r.setup.Config.ScrapeConfigs = append(r.setup.Config.ScrapeConfigs, job)
	}
}

func (r *reader) job(of subject, dir string, n *node) (*config.ScrapeConfig, error) {
	if isNull(n) {
		return nil, errors.New("it is empty")
	}
	var job *config.ScrapeConfig
	skipped, failures := len(r.setup.Skipped), len(r.setup.Failures)
	err := r.decode(of, n, func(text []byte) error {
		job = &config.ScrapeConfig{}
		return yaml.UnmarshalStrict(text, job)
	})
	if err != nil {
		if len(n.Content) > 0 && !isList(n) && child(n, "job_name") == nil {
			r.slip(of, fmt.Sprintf("line %d: a dash begins a job that has no job_name", n.Line))
		}
		return nil, err
	}
	if err := job.Validate(r.setup.Config.GlobalConfig); err != nil {
		return nil, err
	}
	if len(job.ServiceDiscoveryConfigs) == 0 && len(r.setup.Skipped) > skipped && len(r.setup.Failures) == failures {
		return nil, errors.New("it has no discovery") // the unsupported field was probably its discovery
	}
	job.SetDirectory(dir)
	return job, nil
}
