package redfishdoc

import (
	"encoding/json"
	"errors"
	"strings"

	"github.com/nodefence/nodefence/providers/redfishapi"
)

// Page is one page of the Systems collection.
type Page struct {
	// Members has the path of each member, or "" for one that is not a valid link.
	Members []string
	// Count is the size that the collection states, or -1.
	Count int
	// Next is the path and query of the next page, or "".
	Next string
}

// ParsePage parses one page of a collection.
func ParsePage(body []byte) (Page, error) {
	o, err := Parse(body)
	if err != nil {
		return Page{}, err
	}
	if o.list("Members") == nil {
		return Page{}, errors.New("is not a collection: it has no Members")
	}
	p := Page{Members: o.paths("Members"), Count: -1, Next: o.text("Members@odata.nextLink")}
	_ = json.Unmarshal(o["Members@odata.count"], &p.Count) // stays -1 for another type
	next, _, _ := strings.Cut(p.Next, "?")
	if _, ok := redfishapi.LocalPath(next); !ok && p.Next != "" {
		return Page{}, errors.New("links to a next page that is not on this endpoint")
	}
	return p, nil
}
