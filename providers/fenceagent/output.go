package fenceagent

import (
	"bytes"
	"context"
	"io"
	"os"
	"time"
)

const (
	// maxKeptOutput bytes of output are parsed, and an agent that exceeds maxOutput is killed.
	// Metadata has about 12 KB.
	maxKeptOutput, maxOutput = 64 << 10, 1 << 20
	// outputWait limits the wait for child processes that keep the agent's output open. Unread output is lost when it ends, so it
	// must outlast the pauses of a pod with a CPU limit.
	outputWait = time.Second
)

// output collects one of an agent's output streams. os/exec could do that, but its wait for child processes ignores the deadline.
type output struct {
	// The agent writes to w.
	r, w *os.File
	// copied is closed once buffer is final.
	copied chan struct{}
	buffer limitedBuffer
}

// collectOutput starts reading from a new pipe. It calls full if the output exceeds maxOutput. The caller must call close.
func collectOutput(full func()) (*output, error) {
	r, w, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	o := &output{r: r, w: w, copied: make(chan struct{}), buffer: limitedBuffer{full: full}}
	go func() {
		defer close(o.copied)
		_, _ = io.Copy(&o.buffer, r) // it fails only if close interrupts it
	}()
	return o, nil
}

// close discards the unread output. It is idempotent.
func (o *output) close() {
	_ = o.w.Close()
	_ = o.r.Close()
	<-o.copied
}

// drain reads the rest of an exited agent's outputs, and closes them. It gives up after outputWait, or when ctx ends.
func drain(ctx context.Context, outputs ...*output) {
	ctx, cancel := context.WithTimeout(ctx, outputWait)
	defer cancel()
	for _, o := range outputs {
		_ = o.w.Close()
		select {
		case <-o.copied:
		case <-ctx.Done():
		}
		o.close()
	}
}

// limitedBuffer keeps the start of what is written to it. The buffer is not embedded, because its
// ReadFrom would bypass the limit.
type limitedBuffer struct {
	text  bytes.Buffer
	total int
	full  func()
}

// Write never fails, so that output does not interrupt the agent.
func (b *limitedBuffer) Write(p []byte) (int, error) {
	if room := maxKeptOutput - b.text.Len(); room > 0 {
		b.text.Write(p[:min(room, len(p))])
	}
	b.total += len(p)
	if b.total > maxOutput {
		b.full()
	}
	return len(p), nil
}
