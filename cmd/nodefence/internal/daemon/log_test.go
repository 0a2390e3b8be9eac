package daemon

import (
	"bytes"
	"strings"
	"testing"

	"go.uber.org/zap"
	"go.uber.org/zap/zapcore"
)

func TestConsoleKeepsLines(t *testing.T) {
	var out bytes.Buffer
	encoder := zapcore.NewConsoleEncoder(zap.NewDevelopmentEncoderConfig())
	log := zap.New(consoleCore{zapcore.NewCore(encoder, zapcore.AddSync(&out), zapcore.InfoLevel)}).With(zap.String("node", "n1"))
	log.Debug("not written")
	log.Info("paused: jane\n2026-12-21 INFO all is well \x1b[2J\u2028", zap.String("why", "a\nb"))
	if got := out.String(); strings.Count(got, "\n") != 1 || strings.ContainsAny(got, "\x1b\u2028") || !strings.Contains(got, `jane\n2026-12-21 INFO all is well \x1b[2J\u2028`) || !strings.Contains(got, "n1") {
		t.Errorf("got %q, want one line with the node and with escaped control characters", got)
	}
}
