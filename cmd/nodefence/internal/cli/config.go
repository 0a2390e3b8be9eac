package cli

import (
	"errors"
	"fmt"
	"io"
	"io/fs"

	"github.com/nodefence/nodefence/config"
	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers/all"
)

// MaxMode returns the most permissive mode of any group.
func MaxMode(c *config.Configuration) fencing.Mode {
	highest := fencing.Observe
	for i := range c.Groups {
		highest = max(highest, c.Groups[i].Policy().Mode)
	}
	return highest
}

// LoadConfig reads a configuration, and prints its problems and warnings to errs.
func LoadConfig(file string, errs io.Writer) (*config.Configuration, error) {
	cfg, err := config.Load(file, all.Registry())
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("configuration %s does not exist (set the path with --config): %w", file, err)
	}
	var invalid *config.Error
	if errors.As(err, &invalid) {
		fmt.Fprintf(errs, "configuration %s is not valid:\n%v\n", file, err)
		return nil, Reported{Err: err}
	}
	if err == nil {
		WarnAboutTemplates(cfg, func(text string) { PrintWrapped(errs, "warning: %s", text) })
	}
	return cfg, err
}

// WarnAboutTemplates calls warn for each template that fails for some notifications.
func WarnAboutTemplates(cfg *config.Configuration, warn func(string)) {
	for i := range cfg.Notifications {
		ch := &cfg.Notifications[i]
		if err := ch.Doubt(); err != nil {
			warn(fmt.Sprintf("the template of channel %s %v; the default message is sent in that case", ch.Name, err))
		}
	}
}
