package onboard

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strings"

	"github.com/nodefence/nodefence/cmd/nodefence/internal/cli"
	"github.com/nodefence/nodefence/config/inventory"
	"github.com/nodefence/nodefence/controller/view/document"
)

// inventoryReport is what init understood of one file, and the output of --file-only -o json. It omits accounts, serial
// numbers and models, because a password in the wrong column could end up there.
type inventoryReport struct {
	File     string              `json:"file"`
	Format   string              `json:"format"`
	Columns  []inventory.Column  `json:"columns"`
	Machines []listedMachine     `json:"machines"`
	Skipped  []inventory.Skipped `json:"skipped"`
	Notes    []string            `json:"notes"`
}

type listedMachine struct {
	Place   string `json:"place"`
	Node    string `json:"node,omitempty"`
	Address string `json:"address"`
	System  string `json:"system,omitempty"`
	// Protocols are the drivers that init will try, in order.
	Protocols []string `json:"protocols"`
}

// readInventories returns the machines of the inventories and ranges, and a report for each inventory.
func (i *initRun) readInventories(ctx context.Context) (rows []inventory.Machine, reports []inventoryReport, err error) {
	// A parsed export is several times the size of its file. By default, the heap would grow to twice that.
	defer debug.SetGCPercent(debug.SetGCPercent(30))
	for _, path := range i.inventories {
		body, err := cli.AwaitInput(ctx, func() ([]byte, error) { return cli.ReadBytes(path, i.in, inventory.MaxSize) })
		if err != nil {
			return nil, nil, fmt.Errorf("--inventory: %w", err)
		}
		name, reader := "standard input", inventory.Reader{Columns: i.columns}
		if path != "-" {
			name, reader.Dir = filepath.Base(path), os.DirFS(filepath.Dir(path))
		}
		l, err := reader.Read(name, body)
		if err != nil {
			return nil, nil, fmt.Errorf("--inventory: %w", err)
		}
		report := inventoryReport{File: name, Format: l.Format, Columns: l.Columns, Skipped: append([]inventory.Skipped{}, l.Skipped...), Notes: append([]string{}, l.Notes...)}
		for _, m := range l.Machines {
			m.IPMI = m.IPMI || i.ipmi // --ipmi does not apply to ranges, whose addresses are only guessed
			protocols := []string{cmp.Or(m.Driver, "redfish")}
			if m.IPMI && protocols[0] == "redfish" {
				protocols = append(protocols, "ipmi")
			}
			rows = append(rows, m)
			report.Machines = append(report.Machines, listedMachine{m.Place, m.Node, m.Address, m.System, protocols})
		}
		switch {
		case slices.ContainsFunc(l.Machines, func(m inventory.Machine) bool { return m.GuessedNode != "" }):
			report.Notes = append(report.Notes, name+": without a header, a name could be a password, so init shows only names that match a Node; to show all, use --column node=NUMBER")
		case !slices.ContainsFunc(l.Machines, func(m inventory.Machine) bool { return m.Node != "" }):
			report.Notes = append(report.Notes, name+": init found no node names, which are optional; if the file has them, use --column node=TITLE")
		}
		reports = append(reports, report)
	}
	ranged := 0
	for _, text := range i.addresses {
		found, err := inventory.Range(text)
		if err != nil {
			return nil, nil, fmt.Errorf("--addresses: %w", err)
		}
		if ranged += len(found); ranged > inventory.MaxRange {
			return nil, nil, fmt.Errorf("--addresses: the ranges contain more than %d addresses in total; specify only the networks that contain BMCs", inventory.MaxRange)
		}
		rows = append(rows, found...)
	}
	return rows, reports, nil
}

// summary describes the format, the columns and the number of entries, with the skipped ones grouped by reason.
func (r inventoryReport) summary() string {
	const maxReasons, maxExamples = 10, 3
	var b strings.Builder
	line := func(label, text string) { fmt.Fprintf(&b, "  %-9s %s\n", label, cli.Printable(text)) }
	fmt.Fprintf(&b, "%s: %s\n", cli.Printable(r.File), r.Format)
	for _, c := range r.Columns {
		line(c.Field, c.Title)
	}
	line("entries", fmt.Sprintf("%d used, %d skipped", len(r.Machines), len(r.Skipped)))
	var reasons []string
	examples := map[string][]string{}
	for _, s := range r.Skipped {
		if examples[s.Reason] == nil {
			reasons = append(reasons, s.Reason)
		}
		example := r.within(s.Place)
		if s.Node != "" {
			example += " (" + s.Node + ")"
		}
		examples[s.Reason] = append(examples[s.Reason], example)
	}
	listed := 0
	for _, reason := range reasons[:min(len(reasons), maxReasons)] {
		all := examples[reason]
		where := strings.Join(all[:min(len(all), maxExamples)], "; ")
		if len(all) > maxExamples {
			where += fmt.Sprintf("; and %d more", len(all)-maxExamples)
		}
		line("skipped", where+": "+reason)
		listed += len(all)
	}
	if listed < len(r.Skipped) {
		line("skipped", fmt.Sprintf("%d more for other reasons; --file-only lists them all", len(r.Skipped)-listed))
	}
	for _, note := range r.Notes {
		line("note", strings.TrimPrefix(note, r.File+": "))
	}
	return b.String()
}

// within returns a place without the file's name.
func (r inventoryReport) within(place string) string { return strings.TrimPrefix(place, r.File+", ") }

// printInventories prints the result of --file-only, and returns its exit status.
func (i *initRun) printInventories(reports []inventoryReport) error {
	if cli.IsStructured(i.output) {
		if err := cli.WriteData(i.out, i.output, map[string]any{"inventories": reports}); err != nil {
			return err
		}
	} else {
		for _, r := range reports {
			fmt.Fprintf(i.out, "%s\n%s\n", r.summary(), r.document().Text(cli.StyleOf(i.out)))
		}
	}
	if slices.ContainsFunc(reports, func(r inventoryReport) bool { return len(r.Skipped) > 0 }) {
		return cli.ExitStatus(cli.ExitFindings)
	}
	return nil
}

func (r inventoryReport) document() document.Document {
	machines := document.Section{Title: fmt.Sprintf("Machines (%d)", len(r.Machines)), Head: []string{"entry", "node", "address", "protocol"}}
	for _, m := range r.Machines {
		machines.Rows = append(machines.Rows, document.Row{Cells: []string{r.within(m.Place), cli.OrDash(m.Node), m.Address + m.System, strings.Join(m.Protocols, ", ")}})
	}
	if len(r.Skipped) == 0 {
		return document.Document{machines}
	}
	skipped := document.Section{Title: fmt.Sprintf("Skipped entries (%d)", len(r.Skipped)), Head: []string{"entry", "node", "why"}}
	for _, s := range r.Skipped {
		skipped.Rows = append(skipped.Rows, document.Row{Cells: []string{r.within(s.Place), cli.OrDash(s.Node), s.Reason}})
	}
	return document.Document{machines, skipped}
}
