package model

import (
	"context"
	"encoding/csv"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/node"
	"github.com/raftmetrics/raftmetrics/tests/support/node/nodetest"
	"github.com/raftmetrics/raftmetrics/tests/support/oracle"
)

// importNew imports new events together with some stored ones.
func (w *world) importNew() error {
	samples := append(events.draw(w, 20), w.some(w.samples[oracle.Events])...)
	return w.importEvents(uniting, w.open(oracle.Events, samples))
}

// importEdited imports the stored events again, with one value changed.
func (w *world) importEdited() error {
	samples := w.open(oracle.Events, w.samples[oracle.Events])
	if len(samples) > 0 {
		samples[w.rand.IntN(len(samples))].Value = w.value()
	}
	return w.importEvents(replacing, samples)
}

// importRounded corrects an event whose time a spreadsheet has rounded. The command must refuse, and store nothing.
func (w *world) importRounded() error {
	rounded := oracle.Sample{Host: pick(w, hosts...), At: w.timeIn(w.daysAgo(1), time.Second), ID: w.unique("order")}
	if !w.isOpen(oracle.Events, rounded.At) {
		return errSkip
	}
	original := rounded
	original.At = rounded.At.Add(pick(w, 300*time.Microsecond, 300*time.Millisecond))
	original.Value, rounded.Value = w.value(), w.value()
	if err := events.write(w, []oracle.Sample{original}); err != nil {
		return err
	}
	rows := append(w.open(oracle.Events, events.draw(w, 5)), rounded)
	err := w.change(archived, w.textImport(oracle.Events, replacing, rows).attempt)
	if !mentions(err, "exit status 2") || !mentions(err, "would count twice") {
		return errors.Join(errors.New("an event with a rounded time is not refused"), err)
	}
	return w.audit(oracle.Events)
}

// importRevised imports another value for a stored event without an ID. The command must stop, and store nothing.
func (w *world) importRevised() error {
	stored := slices.DeleteFunc(slices.Clone(w.open(oracle.Events, w.samples[oracle.Events])),
		func(s oracle.Sample) bool { return s.ID != "" })
	if len(stored) == 0 {
		return errSkip
	}
	revised := pick(w, stored...)
	for _, s := range w.samples[oracle.Events] {
		revised.Value = max(revised.Value, s.Value+1)
	}
	rows := []oracle.Sample{revised}
	file := w.writeFile(w.unique("import")+".ndjson", encodeNDJSON(oracle.Events, rows))
	err := w.change(
		archived,
		w.importing(&edit{name: "revised", kind: oracle.Events, mode: uniting}, rows, file).attempt,
	)
	if !mentions(err, "exit status 2") || !mentions(err, "would count twice") {
		return errors.Join(errors.New("a revised value does not stop the import"), err)
	}
	return w.audit(oracle.Events)
}

// importRetagged imports a stored event without an ID for another host, as a tag that can change. The command must
// stop, and store nothing.
func (w *world) importRetagged() error {
	all := w.samples[oracle.Events]
	lone := slices.DeleteFunc(slices.Clone(w.open(oracle.Events, all)), func(s oracle.Sample) bool {
		return s.ID != "" || slices.ContainsFunc(all, func(other oracle.Sample) bool {
			return other.At.Sub(s.At).Abs() < time.Second && (other.Host != s.Host || other.Value != s.Value)
		})
	})
	if len(lone) == 0 {
		return errSkip
	}
	stored := pick(w, lone...)
	// The file has every copy of the event, as a later export would.
	rows := slices.DeleteFunc(slices.Clone(all), func(s oracle.Sample) bool { return !s.At.Equal(stored.At) })
	for i := range rows {
		rows[i].Host, rows[i].ID = stored.Host+"-renamed", ""
	}
	file := w.writeFile(w.unique("import")+".csv", encodeCSV(rows))
	e := w.importing(&edit{name: "retagged", kind: oracle.Events, mode: uniting}, rows, file,
		"--metric", string(oracle.Events), "--changing-tag", "host")
	if err := w.change(archived, e.attempt); !mentions(err, "exit status 2") || !mentions(err, "would count twice") {
		return errors.Join(errors.New("a changed tag does not stop the import"), err)
	}
	return w.audit(oracle.Events)
}

// importSynced moves the events of a host from one timestamp to its next, with other values. All lack IDs.
func (w *world) importSynced() error {
	all := w.samples[oracle.Events]
	for _, first := range w.open(oracle.Events, all) {
		own := slices.DeleteFunc(slices.Clone(all), func(s oracle.Sample) bool {
			return s.Host != first.Host || s.At.Before(first.At)
		})
		slices.SortFunc(own, func(a, b oracle.Sample) int { return a.At.Compare(b.At) })
		next := slices.IndexFunc(own, func(s oracle.Sample) bool { return s.At.After(first.At) })
		if next < 0 {
			continue
		}
		last := own[next].At
		rows := slices.DeleteFunc(own, func(s oracle.Sample) bool { return s.At.After(last) })
		if len(identified(rows)) > 0 {
			continue
		}
		for i := range next {
			rows[i].At, rows[i].Value = last, w.value()
		}
		file := w.writeFile(w.unique("import")+".ndjson", encodeNDJSON(oracle.Events, rows))
		e := w.importing(&edit{name: "--sync", kind: oracle.Events, mode: replacing}, rows, file,
			"--sync", "--source", "host", "--from", stamp(first.At), "--to", stamp(last))
		w.samples[oracle.Events] = slices.DeleteFunc(all, func(s oracle.Sample) bool {
			return s.Host == first.Host && s.At.Equal(first.At)
		})
		if err := w.perform(archived, e); err != nil {
			return err
		}
		return w.audit(oracle.Events)
	}
	return errSkip
}

// importMoved gives a stored event another host, whose series exists, so that no limit rejects it.
func (w *world) importMoved() error {
	stored := w.open(oracle.Events, identified(w.samples[oracle.Events]))
	if len(stored) == 0 {
		return errSkip
	}
	original := pick(w, stored...)
	moved := original
	moved.Host = pick(w, stored...).Host
	// Another event of the host at that time, which the file lacks, would stop the move.
	isOther := func(s oracle.Sample) bool {
		if s.ID == original.ID {
			return s.Host != original.Host
		}
		return s.ID != "" && s.Host == original.Host && s.At.Equal(original.At)
	}
	if moved.Host == original.Host || slices.ContainsFunc(w.samples[oracle.Events], isOther) {
		return errSkip
	}
	rows := []oracle.Sample{moved}
	file := w.writeFile(w.unique("import")+".ndjson", encodeNDJSON(oracle.Events, rows))
	e := w.importing(&edit{name: "--move", kind: oracle.Events, mode: uniting}, rows, file, "--move")
	if err := w.perform(local, e); err != nil {
		return err
	}
	w.samples[oracle.Events] = slices.DeleteFunc(w.samples[oracle.Events], func(s oracle.Sample) bool {
		return s.ID == original.ID && s.Host == original.Host && s.At.Equal(original.At)
	})
	return w.audit(oracle.Events)
}

func (w *world) importEvents(m mode, samples []oracle.Sample) error {
	if len(samples) == 0 {
		return errSkip
	}
	if err := w.perform(local, w.textImport(oracle.Events, m, samples)); err != nil {
		return err
	}
	return w.audit(oracle.Events)
}

// textImport spreads rows over up to three files of NDJSON or CSV.
func (w *world) textImport(kind oracle.Kind, m mode, rows []oracle.Sample) *edit {
	args := []string{"--tag", "host"} // Hosts share IDs.
	format, files := pick(w, "ndjson", "csv"), pick(w, 1, 1, 2, 3)
	header := ""
	for part := range slices.Chunk(rows, 1+len(rows)/files) {
		text := encodeNDJSON(kind, part)
		if format == "csv" {
			text = encodeCSV(part)
			if files == 1 && w.oneIn(2) {
				header, text, _ = strings.Cut(text, "\n")
			}
		}
		args = append(args, w.writeFile(w.unique("import")+"."+format, text))
	}
	name := fmt.Sprint(len(args)-2, " ", format)
	if format == "csv" {
		args = append(args, "--metric", string(kind))
	}
	if header != "" {
		name += " --header"
		args = append(args, "--header", header)
	}
	if m == replacing {
		name += " --replace"
		args = append(args, "--replace")
	}
	args = append(args, "--add") // Events may share a time with stored ones, and with those of another file.
	return w.importing(&edit{name: name, kind: kind, mode: m}, rows, args...)
}

// nativeImport restores a native export, which holds rows.
func (w *world) nativeImport(kind oracle.Kind, file string, rows []oracle.Sample) *edit {
	return w.importing(&edit{name: "native", kind: kind, mode: restoring}, rows, file)
}

// importing completes an edit by the import command.
func (w *world) importing(e *edit, rows []oracle.Sample, args ...string) *edit {
	e.name = fmt.Sprint("import ", e.name, " of ", len(rows))
	e.rows = cellsOf(rows)
	e.send = func(ctx context.Context, c *node.Client) (outcome, error) {
		out, failure := output(ctx, c, nodetest.Binary(), append([]string{"import"}, args...)...)
		atLimit := mentions(failure, "series limit")
		if failure != nil && len(out) == 0 {
			return outcome{}, failure
		}
		o, err := parseSummary(string(out), len(rows))
		o.atLimit = atLimit
		if err == nil && (failure != nil) != (o.figures[conflicts]+o.figures[rejected] > 0) {
			err = fmt.Errorf("the exit code does not match the summary %q: %s", out, fmt.Sprint(failure))
		}
		return o, err
	}
	return e
}

// exportNative returns the path of a native export.
func (w *world) exportNative(kind oracle.Kind, flags ...string) (string, error) {
	args := append([]string{"export", string(kind), "-o", "native"}, flags...)
	var export []byte
	err := w.change(archived, func(ctx context.Context, c *node.Client) (err error) {
		export, err = output(ctx, c, nodetest.Binary(), args...)
		return err
	})
	return w.writeFile(w.unique("export"), string(export)), err
}

func encodeNDJSON(kind oracle.Kind, samples []oracle.Sample) string {
	var text strings.Builder
	for one := range slices.Chunk(samples, 1) {
		text.WriteString(strings.Trim(oracle.NativeJSON(kind, one), "[]") + "\n")
	}
	return text.String()
}

func encodeCSV(samples []oracle.Sample) string {
	header := []string{"host", "timestamp", "value"}
	if len(identified(samples)) > 0 {
		header = append(header, idColumn)
	}
	records := [][]string{header}
	for _, s := range samples {
		record := []string{s.Host, stamp(s.At), strconv.FormatFloat(s.Value, 'f', -1, 64), s.ID}
		records = append(records, record[:len(header)])
	}
	var text strings.Builder
	_ = csv.NewWriter(&text).WriteAll(records) // A strings.Builder does not fail.
	return text.String()
}
