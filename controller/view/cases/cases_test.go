package cases

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"testing"

	"k8s.io/client-go/rest"

	"github.com/nodefence/nodefence/config/v1alpha1"
)

// newTestReader starts a fake API server, and returns a Reader and a client configuration for it.
func newTestReader(t *testing.T, answer http.HandlerFunc) (*Reader, *rest.Config) {
	t.Helper()
	server := httptest.NewServer(answer)
	t.Cleanup(server.Close)
	cfg := &rest.Config{Host: server.URL, QPS: -1}
	r, err := NewReader(cfg)
	if err != nil {
		t.Fatal(err)
	}
	return r, cfg
}

// TestList checks that an unreadable item hides neither the other items nor the next page.
func TestList(t *testing.T) {
	r, _ := newTestReader(t, func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		if r.URL.Query().Get("continue") == "" {
			fmt.Fprint(w, `{"items":[{"metadata":{"name":"a"}},{"kind":"FencingCase","metadata":{"name":"b"},"status":{"openedAt":"yesterday"}},null],"metadata":{"continue":"x"}}`)
			return
		}
		fmt.Fprint(w, `{"items":[{"metadata":{"name":"c"}}],"metadata":{}}`)
	})
	all, unreadable, err := List[v1alpha1.FencingCase](t.Context(), r, v1alpha1.FencingCases.Resource)
	if err != nil || len(all) != 3 || all[0].Name != "a" || all[2].Name != "c" || len(unreadable) != 1 || !strings.Contains(unreadable[0].Error(), "FencingCase b") {
		t.Errorf("got %v, unreadable %v, error %v; want 3 items and only FencingCase b unreadable", all, unreadable, err)
	}
	r, _ = newTestReader(t, func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "hello") })
	if _, _, err := List[v1alpha1.FencingCase](t.Context(), r, v1alpha1.FencingCases.Resource); err == nil || !strings.Contains(err.Error(), "not a list") {
		t.Errorf("got error %v, want one saying that the response is not a list", err)
	}
}

// TestClosedAffecting checks that the selection of a namespace's closed cases is bounded, and counts the omitted ones.
func TestClosedAffecting(t *testing.T) {
	var rows []Row
	add := func(n int, state, namespaces string) {
		for range n {
			rows = append(rows, Row{Name: fmt.Sprint(len(rows)), Columns: map[string]string{"State": state, "Namespaces": namespaces}})
		}
	}
	add(9, "Tainted", "shop")
	add(maxClosed-4, "Closed", "shop")
	add(5, "Closed", "bank,shopping")
	add(100, "Closed", "")
	add(7, "Closed", "a,shop")
	chosen, more := ClosedAffecting(rows, "shop")
	if len(chosen) != maxClosed+maxUnlabelled || more != 3 {
		t.Errorf("got %d selected and %d omitted, want %d and 3", len(chosen), more, maxClosed+maxUnlabelled)
	}
	for _, r := range chosen {
		if r.Columns["Namespaces"] == "bank,shopping" {
			t.Error("another namespace's case was selected")
		}
	}
}

// TestOpenCaseBehindTheLongestRecord checks that an open case is found behind the longest possible history, because
// the API server lists by name. It also checks that an endless list is truncated.
func TestOpenCaseBehindTheLongestRecord(t *testing.T) {
	const kept = 20_000 // the maximum of records.keep plus records.summaries
	r, _ := newTestReader(t, func(w http.ResponseWriter, r *http.Request) {
		from, _ := strconv.Atoi(r.URL.Query().Get("continue"))
		state := "Closed"
		if from == kept {
			state = "Tainted"
		}
		rows := strings.Repeat(`,{"cells":["old","Closed","1"]}`, pageSize-1)
		fmt.Fprintf(w, `{"kind":"Table","metadata":{"continue":"%d"},"columnDefinitions":[{"name":"Name"},{"name":"State"},{"name":"Version"}],`+
			`"rows":[{"cells":["first",%q,"1"]}%s]}`, from+pageSize, state, rows)
	})
	rows, err := r.Rows(t.Context())
	if err != nil || len(rows) != maxRows || !rows[0].Open() {
		t.Errorf("the open case is not the first of %d rows: %v", len(rows), err)
	}
}

// TestBrokenColumnsMakeNoOutline checks that a row with an invalid column has no outline. Such a case is read in full,
// and then reported as unreadable.
func TestBrokenColumnsMakeNoOutline(t *testing.T) {
	for _, column := range []string{"Opened-At", "Closed-At", "Tainted-At", "Evacuated-At", "Fault-At", "Power-Offs", "Last"} {
		if fc, ok := (Row{Columns: map[string]string{column: "yesterday"}}).Outline(); ok {
			t.Errorf("invalid column %s: got the outline %+v, want none", column, fc.Status)
		}
	}
}
