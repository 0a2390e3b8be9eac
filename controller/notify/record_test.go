package notify

import "testing"

func TestRecordIsPackedWhenItChanges(t *testing.T) {
	n := New(Settings{})
	first := n.Record()
	if again := n.Record(); &again[0] != &first[0] {
		t.Error("the same record was packed again")
	}
	changed := n.record.of(map[string]channelRecord{"pager": {Open: map[string]string{"case": "node-1"}}})
	if got := unpack(changed); got["pager"].Open["case"] != "node-1" {
		t.Errorf("got the record %v, want it to contain the new open case", got)
	}
}
