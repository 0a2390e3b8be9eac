package cases

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"testing"
	"time"
)

// TestNextPartIsAskedForMeanwhile, and what only looks like its name neither misleads nor holds anything up.
func TestNextPartIsAskedForMeanwhile(t *testing.T) {
	second := make(chan struct{})
	r, _ := readerAt(t, func(w http.ResponseWriter, r *http.Request) {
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
			t.Error("the second part is not asked for while the first is taken in")
		}
		var p listPage[int]
		err := json.Unmarshal(body, &p)
		all = append(all, p.Items...)
		return p.Metadata.Continue, err
	})
	if err != nil || !slices.Equal(all, []int{1, 2, 3}) {
		t.Errorf("%v, %v", all, err)
	}
}
