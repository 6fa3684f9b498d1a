package admin

import (
	"bytes"
	"errors"
	"net/http"

	"github.com/raftmetrics/raftmetrics/adapters/format/rulegroups"
	"github.com/raftmetrics/raftmetrics/adapters/format/yamllimit"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/admission"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/response"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// The JSON forms of the rule files that are managed through the API.
type (
	ruleFilesJSON struct {
		Files []ruleFileJSON `json:"files"`
	}
	ruleFileJSON struct {
		Name   string          `json:"name"`
		Groups []ruleGroupJSON `json:"groups"`
	}
	ruleGroupJSON struct {
		Name     string  `json:"name"`
		Interval float64 `json:"interval"` // seconds, as in /api/v1/rules
		Rules    int     `json:"rules"`
	}
)

func ruleFileJSONOf(f inbound.RuleFile) ruleFileJSON {
	j := ruleFileJSON{Name: f.Name, Groups: []ruleGroupJSON{}}
	for _, g := range f.Groups {
		j.Groups = append(j.Groups, ruleGroupJSON{Name: g.Name, Interval: g.Interval.Seconds(), Rules: len(g.Rules)})
	}
	return j
}

func ruleFilesJSONOf(files []inbound.RuleFile) ruleFilesJSON {
	j := ruleFilesJSON{Files: []ruleFileJSON{}}
	for _, f := range files {
		j.Files = append(j.Files, ruleFileJSONOf(f))
	}
	return j
}

// getRuleFiles lists the rule files that are managed through the API.
func (a *API) getRuleFiles(x *response.Exchange, r *http.Request, _ map[string]string) error {
	return serveAdmin(x, r, a.ports.Rules.Files, ruleFilesJSONOf)
}

// getRuleFile serves a rule file exactly as it was uploaded.
func (a *API) getRuleFile(x *response.Exchange, r *http.Request, vars map[string]string) error {
	name, err := pathName(vars)
	if err != nil {
		return err
	}
	ctx, cancel, err := adminContext(x, r)
	if err != nil {
		return err
	}
	defer cancel()
	f, err := a.ports.Rules.File(ctx, name)
	if err != nil {
		return err
	}
	x.Send(r, http.StatusOK, "application/yaml", f.Text)
	return nil
}

// putRuleFile sets a rule file.
func (a *API) putRuleFile(x *response.Exchange, r *http.Request, vars map[string]string) error {
	name, err := pathName(vars)
	if err != nil {
		return err
	}
	body, done := a.config.Bodies.SmallBody(x, r, rulegroups.FileBytesMax)
	defer done()
	var text bytes.Buffer
	if _, err := text.ReadFrom(body); errors.Is(err, admission.ErrBodyTooLarge) {
		return rulegroups.ErrTooLarge
	} else if err != nil {
		return admission.ReadFault(err)
	}
	ctx, cancel, err := adminContext(x, r)
	if err != nil {
		return err
	}
	defer cancel()
	release, err := a.config.Bodies.Borrow(yamllimit.DecodingBytes(text.Bytes()))
	if err != nil {
		return err
	}
	defer release()
	f, added, err := a.ports.Rules.SetFile(ctx, name, text.Bytes())
	if err != nil {
		return err
	}
	status := http.StatusOK
	if added {
		status = http.StatusCreated
	}
	return x.SendValue(r, status, ruleFileJSONOf(f))
}

// deleteRuleFile removes a rule file.
func (a *API) deleteRuleFile(x *response.Exchange, r *http.Request, vars map[string]string) error {
	return removeNamed(x, r, vars, a.ports.Rules.RemoveFile)
}
