package ledger

import (
	"bytes"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

// memoryDisk is a Disk that can run other writers between a writer's read and its write.
type memoryDisk struct {
	data        []byte
	beforeWrite func()
}

func (d *memoryDisk) ReadAt(p []byte, offset int64) (int, error) {
	return bytes.NewReader(d.data).ReadAt(p, offset)
}

func (d *memoryDisk) WriteAt(p []byte, offset int64) (int, error) {
	if f := d.beforeWrite; f != nil {
		d.beforeWrite = nil
		f()
	}
	return copy(d.data[offset:], p), nil
}

// history runs writers on one disk and collects their acknowledgements.
type history struct {
	t    *testing.T
	disk *memoryDisk
	acks []Ack
}

func newHistory(t *testing.T, blocks int) *history {
	return &history{t: t, disk: &memoryDisk{data: make([]byte, blocks*blockSize)}}
}

func (h *history) start() *Writer {
	h.t.Helper()
	w, err := NewWriter(h.disk, "node-1")
	if err != nil {
		h.t.Fatal(err)
	}
	return w
}

func (h *history) append(w *Writer, n int) {
	h.t.Helper()
	for range n {
		ack, err := w.Append()
		if err != nil {
			h.t.Fatal(err)
		}
		h.acks = append(h.acks, ack)
	}
}

func (h *history) check() Report {
	h.t.Helper()
	report, err := Check(h.disk, h.acks)
	if err != nil {
		h.t.Fatal(err)
	}
	return report
}

func TestWritersThatTakeTurnsPass(t *testing.T) {
	h := newHistory(t, 600) // several chunks, filled to the last block
	for range 3 {
		h.append(h.start(), 200)
	}
	// Acknowledgements may be dropped or duplicated.
	h.acks = append(h.acks[10:], h.acks[20])
	if r := h.check(); !r.Passed() || len(r.Writers) != 3 || r.Records != 600 || r.Acknowledged != 590 {
		t.Errorf("want a pass with 3 writers, 600 records and 590 acknowledgements, got:\n%s", r)
	}
	if _, err := h.start().Append(); err == nil {
		t.Error("a write to a full disk was acknowledged")
	}
}

func TestOneLateWriteFails(t *testing.T) {
	// A writer that is frozen between its read and its write does not see the other's record.
	for name, betweenReadAndWrite := range map[string]bool{"frozen between writes": false, "frozen during a write": true} {
		t.Run(name, func(t *testing.T) {
			h := newHistory(t, 20)
			old := h.start()
			h.append(old, 5)
			failOver := func() { h.append(h.start(), 5) }
			if betweenReadAndWrite {
				h.disk.beforeWrite = failOver
			} else {
				failOver()
			}
			h.append(old, 1)
			if r := h.check(); r.Passed() || len(r.Overlaps) != 1 || r.Lost != 1 {
				t.Errorf("want 1 overlap and 1 lost record, got:\n%s", r)
			}
		})
	}
}

func TestOverlapFailsWithoutItsAcknowledgements(t *testing.T) {
	h := newHistory(t, 20)
	old := h.start()
	h.append(old, 5)
	h.append(h.start(), 3)
	h.append(old, 5) // erases every record of the second writer
	h.acks = h.acks[:1]
	if r := h.check(); r.Passed() || len(r.Overlaps) != 1 || r.Lost != 0 {
		t.Errorf("want 1 overlap and no lost record, got:\n%s", r)
	}
}

func TestLostWritesFail(t *testing.T) {
	h := newHistory(t, 20)
	h.append(h.start(), 5)
	clear(h.disk.data[3*blockSize:])
	if r := h.check(); r.Passed() || r.Lost != 2 {
		t.Errorf("after the loss: want 2 lost records, got:\n%s", r)
	}
	h.append(h.start(), 5)
	if r := h.check(); r.Passed() || r.Lost != 2 || len(r.Overlaps) != 0 {
		t.Errorf("after the next writer: want 2 lost records and no overlap, got:\n%s", r)
	}
}

// TestRandomSchedules checks that the disk alone shows an overlap exactly if a writer wrote after
// another had started and before that other's last write.
func TestRandomSchedules(t *testing.T) {
	outcomes := map[bool]int{}
	for seed := range uint64(500) {
		random := rand.New(rand.NewPCG(seed, 0))
		h := newHistory(t, 40)
		writers := []*Writer{h.start()}
		h.append(writers[0], 1)
		// stale holds the writers that have not seen the latest write.
		stale, overlapped := map[*Writer]bool{}, false
		for range 12 {
			w := writers[len(writers)-1]
			switch random.IntN(8) {
			case 0, 1:
				writers = append(writers, h.start())
				continue
			case 2:
				w = writers[random.IntN(len(writers))]
			}
			h.append(w, 1)
			overlapped = overlapped || stale[w]
			for _, other := range writers {
				stale[other] = stale[other] || other != w
			}
		}
		outcomes[overlapped]++
		if r := h.check(); (len(r.Overlaps) > 0) != overlapped || (r.Lost > 0) != overlapped {
			t.Fatalf("seed %d: overlapped is %t, but got:\n%s", seed, overlapped, r)
		}
	}
	if outcomes[true] < 50 || outcomes[false] < 50 {
		t.Errorf("the schedules are one-sided: %v", outcomes)
	}
}

func TestOtherDataIsNeitherOverwrittenNorAccepted(t *testing.T) {
	for name, offset := range map[string]int{"a changed record": blockSize + 20, "changed padding": 2*blockSize - 1, "data after the log": 3*blockSize + 1024} {
		t.Run(name, func(t *testing.T) {
			h := newHistory(t, 20)
			h.append(h.start(), 3)
			h.disk.data[offset] ^= 1
			if _, err := NewWriter(h.disk, "node-1"); err == nil {
				t.Error("NewWriter accepted a damaged disk")
			}
			if _, err := Check(h.disk, h.acks); err == nil {
				t.Error("the check returned no error")
			}
		})
	}
	h := newHistory(t, 20)
	w := h.start()
	h.disk.data[1024] = 1
	before := slices.Clone(h.disk.data)
	if _, err := w.Append(); err == nil || !bytes.Equal(before, h.disk.data) {
		t.Errorf("a running writer overwrote other data (error: %v)", err)
	}
}

func TestMisplacedRecordIsAnError(t *testing.T) {
	h := newHistory(t, 20)
	h.append(h.start(), 4)
	copy(h.disk.data[2*blockSize:3*blockSize], h.disk.data[blockSize:])
	if _, err := Check(h.disk, h.acks[:1]); err == nil {
		t.Error("the check returned no error")
	}
}

func TestCheckNeedsAcknowledgements(t *testing.T) {
	if _, err := Check(newHistory(t, 1).disk, nil); err == nil {
		t.Error("the check returned no error")
	}
}

func TestParseAcks(t *testing.T) {
	want := []Ack{{"node-1/A", 0, 0}, {"node-2/B", 3, 9}}
	got, err := ParseAcks(want[0].String() + want[1].String())
	if err != nil || !slices.Equal(got, want) || got[1].Node() != "node-2" {
		t.Errorf("ParseAcks returned %v, %v; want %v", got, err, want)
	}
	for _, text := range []string{"\n", "ack a 1\n", "ack a 1 2", "ack a 1 -2\n", "ack a -1 2\n", "ack a 1 2 3\n", "nack a 1 2\n"} {
		if _, err := ParseAcks(text); err == nil {
			t.Errorf("%q was accepted", text)
		}
	}
}

func TestNodeNameMustFitARecord(t *testing.T) {
	for _, name := range []string{"", "a b", "a/b", "a\n", strings.Repeat("a", 201)} {
		if _, err := NewWriter(newHistory(t, 1).disk, name); err == nil {
			t.Errorf("%q was accepted", name)
		}
	}
}
