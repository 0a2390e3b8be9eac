package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/nodefence/nodefence/config"
	"github.com/nodefence/nodefence/controller/inspect"
	"github.com/nodefence/nodefence/controller/setup"
)

// visit reads the machines whose certificates were accepted.
func (i *initialisation) visit(ctx context.Context) []setup.Machine {
	todo := 0
	for _, e := range i.endpoints {
		if e.Unasked == "" {
			todo++
		}
	}
	if todo == 0 {
		return nil
	}
	_, live := terminal(i.errs)
	var done atomic.Int64
	begin := time.Now()
	v := setup.Visitor{Registry: i.registry, Timeout: i.timeout, Pause: i.pause, Accounts: i.credentials, Tell: func(e *setup.Endpoint) {
		n := done.Add(1)
		switch {
		case live:
			fmt.Fprintf(i.errs, "\r\x1b[Kread %d of %d machines, the last at %s", n, todo, printable(e.Address))
		case n%50 == 0:
			i.say("read %d of %d machines in %s", n, todo, time.Since(begin).Round(time.Second))
		}
	}}
	machines := v.Visit(ctx, i.endpoints, i.around.nodes)
	if live {
		fmt.Fprint(i.errs, "\r\x1b[K")
	}
	return machines
}

// strays are the addresses that lead to no node's machine. Those of a range at which nobody has a certificate are only
// counted: nobody said that somebody is there.
func (i *initialisation) strays(machines []setup.Machine, pairs []setup.Pair) []setup.Left {
	var said []*setup.Endpoint
	nobody := 0
	for _, e := range i.endpoints {
		if e.Guessed() && e.Fingerprint == "" && e.Unasked != notAccepted {
			nobody++
			continue
		}
		said = append(said, e)
	}
	if nobody > 0 {
		i.say("at %s of the ranges nobody shows a certificate", count(nobody, "one address", "%d addresses"))
	}
	return setup.Strays(i.around.nodes, said, machines, pairs)
}

// initResult is what -o json gives.
type initResult struct {
	// Nodes are those that have a machine now.
	Nodes []initNode `json:"nodes"`
	// WithoutMachine are nodes, and WithoutNode addresses.
	WithoutMachine []setup.Left `json:"withoutMachine"`
	WithoutNode    []setup.Left `json:"withoutNode"`
	// Configuration is the file, empty where there is nothing to write yet.
	Configuration string `json:"configuration"`
	// Next are the commands that follow.
	Next []string `json:"next"`
}

type initNode struct {
	Node    string `json:"node"`
	Group   string `json:"group"`
	Driver  string `json:"driver"`
	Address string `json:"address,omitempty"`
	Proof   string `json:"proof,omitempty"`
}

func resultOf(plan setup.Plan, strays []setup.Left) initResult {
	r := initResult{Nodes: []initNode{}, WithoutMachine: append([]setup.Left{}, plan.Missing...), WithoutNode: append([]setup.Left{}, strays...), Next: []string{}}
	for _, g := range plan.Groups {
		for at, n := range g.Nodes {
			row := initNode{Node: n.Name, Group: g.Name, Driver: g.Driver, Proof: "by its provider ID"}
			if len(g.Pairs) > 0 {
				row.Address = g.Pairs[at].Machine.Address
				row.Proof = g.Pairs[at].Proof
			}
			r.Nodes = append(r.Nodes, row)
		}
	}
	slices.SortFunc(r.Nodes, func(a, b initNode) int { return strings.Compare(a.Node, b.Node) })
	return r
}

// page is what a person sees beside the file.
func (r initResult) page() inspect.Page {
	var page inspect.Page
	if len(r.Nodes) > 0 {
		p := inspect.Part{Title: fmt.Sprintf("Nodes with their machines (%d)", len(r.Nodes)), Head: []string{"node", "group", "address", "known by"}}
		for _, n := range r.Nodes {
			p.Rows = append(p.Rows, inspect.Row{Cells: []string{n.Node, n.Group, dash(n.Address), n.Proof}})
		}
		page = append(page, p)
	}
	for _, left := range []struct {
		title, head string
		all         []setup.Left
	}{{"Nodes without a machine", "node", r.WithoutMachine}, {"Addresses that are no node's", "address", r.WithoutNode}} {
		if len(left.all) == 0 {
			continue
		}
		p := inspect.Part{Title: fmt.Sprintf("%s (%d)", left.title, len(left.all)), Head: []string{left.head, "why", "nearest"}}
		for _, l := range left.all {
			p.Rows = append(p.Rows, inspect.Row{Cells: []string{l.Name, l.Why, dash(l.Nearest)}})
		}
		page = append(page, p)
	}
	return page
}

// finish writes the file, and says what is left to do.
func (i *initialisation) finish(plan setup.Plan, strays []setup.Left) error {
	r := resultOf(plan, strays)
	if len(plan.Groups) > 0 {
		r.Configuration = plan.Draft(i.names)
		if _, err := config.Parse([]byte(r.Configuration), i.registry); err != nil {
			return fmt.Errorf("the configuration that was made is not valid, which is a fault of nodefence: please report it: %w\n%s", err, r.Configuration)
		}
		r.Next = []string{i.names.Check(plan), i.names.Install(plan)}
	}
	if i.output == "json" {
		if err := writeJSON(i.out, r); err != nil {
			return err
		}
	} else {
		fmt.Fprintln(i.errs, r.page().Text(styleOf(i.errs)))
	}
	if err := i.write(r.Configuration); err != nil {
		return err
	}
	if len(r.Next) > 0 && i.output != "json" {
		i.say("Look at the configuration, and then:")
		if strings.Contains(r.Configuration, setup.ChangeThis) {
			i.say("(first see to what is marked %q in it)", setup.ChangeThis)
		}
		for _, command := range r.Next {
			fmt.Fprintln(i.errs, "\n"+setup.Wrapped(command))
		}
	}
	switch {
	case len(plan.Groups) == 0 && len(i.endpoints) > 0:
		i.say("There is nothing to write yet: what stands in the way is said above.")
		return exitStatus(exitFindings)
	case len(plan.Groups) == 0:
		i.say("There is nothing to write yet: name a list of machines with --inventory, or where their BMCs are with --addresses, and an account with --account.")
		return exitStatus(exitFindings)
	case len(r.WithoutMachine) > 0:
		return exitStatus(exitFindings)
	}
	return nil
}

// write puts the configuration where it was asked for. A file that is there already stays as it is.
func (i *initialisation) write(text string) error {
	if text == "" || i.file == "" && i.output == "json" {
		return nil
	}
	if i.file == "" {
		_, err := io.WriteString(i.out, text)
		return err
	}
	f, err := os.OpenFile(i.file, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o644)
	if err != nil {
		return fmt.Errorf("--out: %w", err)
	}
	_, err = f.WriteString(text)
	return errors.Join(err, f.Close())
}

func writeJSON(out io.Writer, v any) error {
	enc := json.NewEncoder(out)
	enc.SetIndent("", "  ")
	return enc.Encode(v)
}

// certificateToAccept is one that a person has to look at.
type certificateToAccept struct {
	Address string   `json:"address"`
	Names   []string `json:"names,omitempty"`
	certificate
}

func certificatesToAccept(open []shownCertificate) []certificateToAccept {
	all := make([]certificateToAccept, 0, len(open))
	for _, s := range open {
		all = append(all, certificateToAccept{Address: s.endpoint.Address, Names: s.endpoint.Names(), certificate: s.Certificates[0]})
	}
	return all
}
