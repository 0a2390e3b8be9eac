package cases

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"testing"
	"time"
)

// TestNextPageIsPrefetched checks that the next page is requested while the current page is processed. A label
// named "continue" must neither replace the continue token nor block the list.
func TestNextPageIsPrefetched(t *testing.T) {
	second := make(chan struct{})
	r, _ := newTestReader(t, func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Query().Get("continue") {
		case "":
			fmt.Fprint(w, `{"items":[1],"metadata":{"continue":"second"}}`)
		case "second":
			close(second)
			fmt.Fprint(w, `{"items":[2],"labels":{"continue":"hangs"},"metadata":{"continue":"third"}}`)
		case "third":
			fmt.Fprint(w, `{"items":[3],"labels":{"continue":"hangs"}}`)
		default:
			<-r.Context().Done()
		}
	})
	var all []int
	err := r.eachPage(t.Context(), listRequest{resource: "fencingcases", accept: "application/json"}, func(body []byte) (string, error) {
		select {
		case <-second:
		case <-time.After(20 * time.Second):
			t.Error("the second page was not requested while the first was being processed")
		}
		var p listPage[int]
		err := json.Unmarshal(body, &p)
		all = append(all, p.Items...)
		return p.Metadata.Continue, err
	})
	if err != nil || !slices.Equal(all, []int{1, 2, 3}) {
		t.Errorf("got %v and error %v, want [1 2 3]", all, err)
	}
}
