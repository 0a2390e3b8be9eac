package onboard

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"github.com/nodefence/nodefence/cmd/nodefence/internal/cli"
	"github.com/nodefence/nodefence/config"
	"github.com/nodefence/nodefence/config/setup"
	"github.com/nodefence/nodefence/providers/all"
)

// writePins has the operator accept the new certificates, and adds those to the file from which cfg was loaded.
func (f pinFlags) writePins(ctx context.Context, cfg *config.Configuration, pins []Pin, in io.Reader, out, errs io.Writer) error {
	var fresh []Pin
	var status error
	reported := map[string]bool{} // A node may have several management paths.
	report := func(line string) {
		if !reported[line] {
			reported[line] = true
			cli.PrintWrapped(errs, "%s", line)
		}
	}
	for _, p := range pins {
		switch {
		case p.Problem != "":
			report(p.Node + ": " + p.Problem)
			status = cli.ExitStatus(cli.ExitFindings)
		case p.Known == "other":
			report("warning: " + p.Node + " presents a DIFFERENT certificate than the pinned one; accept it only if you know why")
			fresh = append(fresh, p)
		case p.Known == "":
			fresh = append(fresh, p)
		}
	}
	if len(fresh) == 0 && status != nil {
		fmt.Fprintln(errs, "Nothing was pinned. Fix the problems listed above, then run this command again.")
		return status
	}
	if len(fresh) == 0 {
		fmt.Fprintln(errs, "There is no new certificate to pin.")
		return nil
	}
	approved, err := f.acceptance(ctx, fresh, in, out, errs)
	if err != nil {
		return err
	}
	var chosen []config.Pin
	var toAdd []Pin
	for _, p := range fresh {
		if !approved.has(p.Entry.Address, p.Entry.Fingerprint) {
			report(p.Node + ": " + NotAccepted)
			status = cli.ExitStatus(cli.ExitFindings)
			continue
		}
		chosen = append(chosen, config.Pin{Path: p.path, Node: p.Node, Fingerprint: p.Entry.Fingerprint})
		toAdd = append(toAdd, p)
	}
	if len(chosen) == 0 {
		return status
	}
	text, err := cfg.WithPins(chosen)
	if err != nil {
		cli.PrintWrapped(errs, "%s was not changed: %v. Add these fingerprints yourself:", f.config, err)
		return cmp.Or[error](printEntries(out, toAdd), cli.ExitStatus(cli.ExitFindings))
	}
	if ctx.Err() != nil { // Some certificates may be missing.
		return errNothingWritten
	}
	if err := rewrite(f.config, cfg, text); err != nil {
		return fmt.Errorf("%s was not changed: %w", f.config, err)
	}
	cli.PrintWrapped(errs, "Pinned the certificates of %s in %s. Install the file again to apply them.", count(len(nodesOf(toAdd)), "1 machine", "%d machines"), f.config)
	return status
}

// acceptance reads --accept, or prompts in a terminal. Otherwise it prints the input for --accept and ends the command.
func (f pinFlags) acceptance(ctx context.Context, pins []Pin, in io.Reader, out, errs io.Writer) (accepted, error) {
	if f.accept != "" {
		return cli.AwaitInput(ctx, func() (accepted, error) { return readAccepted(f.accept, in) })
	}
	var shown []shownCertificate
	for _, same := range groupBy(pins, func(p Pin) [2]string { return [2]string{p.Entry.Address, p.Entry.Fingerprint} }) {
		p := same[0]
		if len(nodesOf(same)) > 1 {
			p.Node = p.Provider // The certificate is a hypervisor's, not that of any one node.
		}
		shown = append(shown, shownCertificate{p, &setup.Endpoint{Address: p.Entry.Address}})
	}
	if terminal := cli.TerminalInput(in); terminal != nil {
		return askToAccept(ctx, shown, 0, terminal, errs)
	}
	showCertificates(out, shown)
	fmt.Fprintf(errs, "%s\nSave the lines that you have verified to a file, then run the same command with --accept FILE.\n", compareBeforePassword)
	return nil, cli.ExitStatus(cli.ExitFindings)
}

// rewrite replaces the file atomically, unless someone has edited it while the operator was verifying fingerprints.
func rewrite(name string, cfg *config.Configuration, text []byte) error {
	now, err := config.LoadOnWorkstation(name, all.Registry())
	if err != nil || now.Digest() != cfg.Digest() {
		return errors.New("it was edited in the meantime; run the command again")
	}
	name, err = filepath.EvalSymlinks(name)
	if err != nil {
		return err
	}
	info, err := os.Stat(name)
	if err != nil {
		return err
	}
	next, err := os.CreateTemp(filepath.Dir(name), ".nodefence-*")
	if err != nil {
		return err
	}
	defer os.Remove(next.Name())
	_, err = next.Write(text)
	if err := errors.Join(err, next.Chmod(info.Mode()), next.Sync(), next.Close()); err != nil {
		return err
	}
	return os.Rename(next.Name(), name)
}
