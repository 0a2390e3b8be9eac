package providers

import (
	"context"
	"net/http"
	"time"
)

// Exchange is one request to an endpoint and its response.
type Exchange struct {
	// Request is a request such as "GET /redfish/v1/Systems/1", or a driver's name for a command.
	Request string
	Status  int
	Header  http.Header
	Body    []byte
	// Silent is set if there was no complete response.
	Silent bool
	Took   time.Duration
}

type recorder struct{}

// Recording returns a context in which drivers pass each exchange to note, including any secrets in
// the response. note may be called concurrently.
func Recording(ctx context.Context, note func(Exchange)) context.Context {
	return context.WithValue(ctx, recorder{}, note)
}

// Record passes an exchange to the context's recorder. Without a recorder, it does not call
// exchange.
func Record(ctx context.Context, exchange func() Exchange) {
	if note, ok := ctx.Value(recorder{}).(func(Exchange)); ok {
		note(exchange())
	}
}
