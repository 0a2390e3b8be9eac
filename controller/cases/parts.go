package cases

import (
	"bytes"
	"context"
	"fmt"
	"sync"
)

// eachPart has the parts of a list taken in, until take names no next one. To decode a part takes as long as the API
// server takes to make one, so the next is asked for meanwhile.
func (r *Reader) eachPart(ctx context.Context, resource, accept string, take func(body []byte) (next string, err error)) error {
	var asking sync.WaitGroup
	defer asking.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	ask := func(next string) func() ([]byte, error) {
		answer := sync.OnceValues(func() ([]byte, error) { return r.part(ctx, resource, next, accept) })
		asking.Go(func() { _, _ = answer() }) // it is kept for who needs it
		return answer
	}
	answer := ask("")
	for {
		body, err := answer()
		if err != nil {
			return err
		}
		likely := likelyNext(body)
		if likely != "" {
			answer = ask(likely)
		}
		next, err := take(body)
		if err != nil || next == "" {
			return err
		}
		if next != likely {
			answer = ask(next)
		}
	}
}

// likelyNext finds what names the next part without decoding this one. A label may look the same.
func likelyNext(body []byte) string {
	_, rest, _ := bytes.Cut(body, []byte(`"continue":"`))
	next, _, _ := bytes.Cut(rest, []byte(`"`))
	return string(next)
}

// part reads the next objects of a list.
func (r *Reader) part(ctx context.Context, resource, next, accept string) ([]byte, error) {
	request := r.api.Get().Resource(resource).SetHeader("Accept", accept).Param("limit", fmt.Sprint(rowsAtOnce))
	if next != "" {
		request = request.Param("continue", next)
	}
	body, err := bodyOf(request.Do(ctx))
	if err != nil {
		return nil, fmt.Errorf("list %s: %w", resource, err)
	}
	return body, nil
}
