//go:build !linux

package stacked

import (
	"errors"
	"os/exec"
)

var errNotLinux = errors.New("the stacked cluster requires Linux")

func isolate(cmd *exec.Cmd) { cmd.Err = errNotLinux }

func mountPrivate() { must(errNotLinux) }

func bindMount(_, _ string) { must(errNotLinux) }
