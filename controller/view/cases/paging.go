package cases

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"sync"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// listRequest describes a list call.
type listRequest struct {
	resource, fields, accept string
	// bare omits object metadata from a table.
	bare bool
	// limit replaces pageSize.
	limit int
	// position, if set, holds the continue token with which the list begins. It is updated after each page.
	position *string
}

// fetchedPage is the result of getPage.
type fetchedPage struct {
	body []byte
	err  error
}

// eachPage passes each page to decode until it returns no continue token. Decoding a page takes as
// long as serving one, so the next page is prefetched.
func (r *Reader) eachPage(ctx context.Context, l listRequest, decode func(body []byte) (next string, err error)) error {
	var requests sync.WaitGroup
	defer requests.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	prefetch := func(next string) <-chan fetchedPage {
		response := make(chan fetchedPage, 1)
		requests.Go(func() {
			body, err := r.getPage(ctx, l, next)
			response <- fetchedPage{body, err}
		})
		return response
	}
	position := cmp.Or(l.position, new(string))
	response := prefetch(*position)
	for {
		page := <-response
		if page.err != nil {
			return page.err
		}
		likely := guessContinueToken(page.body)
		if likely != "" {
			response = prefetch(likely)
		}
		next, err := decode(page.body)
		if *position = next; err != nil || next == "" {
			return err
		}
		if next != likely {
			response = prefetch(next)
		}
	}
}

// guessContinueToken finds the continue token without decoding the page. A label can mislead it.
func guessContinueToken(body []byte) string {
	_, rest, _ := bytes.Cut(body, []byte(`"continue":"`))
	next, _, _ := bytes.Cut(rest, []byte(`"`))
	return string(next)
}

// getPage requests one page.
func (r *Reader) getPage(ctx context.Context, l listRequest, next string) ([]byte, error) {
	request := r.api.Get().Resource(l.resource).SetHeader("Accept", l.accept).Param("limit", fmt.Sprint(cmp.Or(l.limit, pageSize)))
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
