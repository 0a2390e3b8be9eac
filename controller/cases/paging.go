package cases

import (
	"bytes"
	"context"
	"fmt"
	"sync"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// listing is what is asked for: the objects of a resource that a field selector chooses, in a form.
type listRequest struct {
	resource, fields, accept string
	// bare has a table come without the metadata of its objects.
	bare bool
}

// eachPart has the parts of a list taken in, until take names no next one. To decode a part takes as long as the API
// server takes to make one, so the next is asked for meanwhile.
func (r *Reader) eachPage(ctx context.Context, l listRequest, decode func(body []byte) (next string, err error)) error {
	var requests sync.WaitGroup
	defer requests.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	prefetch := func(next string) func() ([]byte, error) {
		response := sync.OnceValues(func() ([]byte, error) { return r.getPage(ctx, l, next) })
		requests.Go(func() { _, _ = response() }) // it is kept for who needs it
		return response
	}
	response := prefetch("")
	for {
		body, err := response()
		if err != nil {
			return err
		}
		likely := guessContinueToken(body)
		if likely != "" {
			response = prefetch(likely)
		}
		next, err := decode(body)
		if err != nil || next == "" {
			return err
		}
		if next != likely {
			response = prefetch(next)
		}
	}
}

// likelyNext finds what names the next part without decoding this one. A label may look the same.
func guessContinueToken(body []byte) string {
	_, rest, _ := bytes.Cut(body, []byte(`"continue":"`))
	next, _, _ := bytes.Cut(rest, []byte(`"`))
	return string(next)
}

// part reads the next objects of a list.
func (r *Reader) getPage(ctx context.Context, l listRequest, next string) ([]byte, error) {
	request := r.api.Get().Resource(l.resource).SetHeader("Accept", l.accept).Param("limit", fmt.Sprint(pageSize))
	if l.fields != "" {
		request = request.Param("fieldSelector", l.fields)
	}
	if l.bare {
		request = request.Param("includeObject", string(metav1.IncludeNone))
	}
	if next != "" {
		request = request.Param("continue", next)
	}
	body, err := bodyOf(request.Do(ctx))
	if err != nil {
		return nil, fmt.Errorf("list %s: %w", l.resource, err)
	}
	return body, nil
}
