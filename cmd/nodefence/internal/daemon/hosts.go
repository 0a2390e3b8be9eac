package daemon

import (
	"net/http"
	"sync"

	"github.com/nodefence/nodefence/providers/hosts"
)

// rememberChannelAddresses makes the default transport survive a DNS outage. Most Shoutrrr services accept no other transport.
var rememberChannelAddresses = sync.OnceFunc(func() {
	if t, ok := http.DefaultTransport.(*http.Transport); ok {
		t.DialContext = hosts.Dialer(true)
		t.DisableKeepAlives = true // A kept connection may have been dropped silently.
	}
})
