package daemon

import (
	"fmt"
	"time"

	"go.uber.org/zap"
	"go.uber.org/zap/zapcore"

	"github.com/nodefence/nodefence/cmd/nodefence/internal/cli"
)

func newLogger(format, level string) (*zap.Logger, error) {
	lvl, err := zap.ParseAtomicLevel(level)
	if err != nil {
		return nil, fmt.Errorf("--log-level: %w", err)
	}
	var cfg zap.Config
	var keepLines []zap.Option
	switch format {
	case "json":
		cfg = zap.NewProductionConfig()
		cfg.EncoderConfig.EncodeTime = zapRFC3339
		cfg.EncoderConfig.TimeKey = "time"
	case "console":
		cfg = zap.NewDevelopmentConfig()
		cfg.DisableStacktrace = true
		keepLines = append(keepLines, zap.WrapCore(func(c zapcore.Core) zapcore.Core { return consoleCore{c} }))
	default:
		return nil, fmt.Errorf("--log-format: unknown format %q; use json or console", format)
	}
	cfg.Level = lvl
	cfg.DisableCaller = true
	cfg.Sampling = nil
	return cfg.Build(keepLines...)
}

func zapRFC3339(t time.Time, enc zapcore.PrimitiveArrayEncoder) {
	enc.AppendString(t.UTC().Format("2006-01-02T15:04:05.000Z"))
}

// consoleCore escapes control characters in log messages. Messages quote annotations and requests,
// which could otherwise forge lines or control a terminal.
type consoleCore struct{ zapcore.Core }

// With returns a core with additional fields.
func (c consoleCore) With(fields []zapcore.Field) zapcore.Core {
	return consoleCore{c.Core.With(fields)}
}

// Check adds this core to the entry if its level is enabled.
func (c consoleCore) Check(e zapcore.Entry, checked *zapcore.CheckedEntry) *zapcore.CheckedEntry {
	if c.Enabled(e.Level) {
		return checked.AddCore(e, c)
	}
	return checked
}

// Write escapes the message and writes the entry. Fields are already escaped as JSON.
func (c consoleCore) Write(e zapcore.Entry, fields []zapcore.Field) error {
	e.Message = cli.Printable(e.Message)
	return c.Core.Write(e, fields)
}
