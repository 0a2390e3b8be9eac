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

// consoleCore keeps each message in its line. Messages repeat what people have written into annotations and
// requests, and a terminal would obey it.
type consoleCore struct{ zapcore.Core }

// With adds fields to all that is written.
func (c consoleCore) With(fields []zapcore.Field) zapcore.Core {
	return consoleCore{c.Core.With(fields)}
}

// Check has the entry written by this core where its level is.
func (c consoleCore) Check(e zapcore.Entry, checked *zapcore.CheckedEntry) *zapcore.CheckedEntry {
	if c.Enabled(e.Level) {
		return checked.AddCore(e, c)
	}
	return checked
}

// Write writes the entry; its fields are JSON in any case.
func (c consoleCore) Write(e zapcore.Entry, fields []zapcore.Field) error {
	e.Message = cli.Printable(e.Message)
	return c.Core.Write(e, fields)
}
