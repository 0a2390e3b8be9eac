package proxmox

import (
	"encoding/json"
	"strings"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
)

// statusProblem classifies an error response. The message is in the status line, and in newer
// versions also in the body.
func statusProblem(path string, a providers.Response, now time.Time) *providers.Problem {
	var body struct {
		Message string `json:"message"`
	}
	message := a.Reason
	if json.Unmarshal(a.Body, &body) == nil && body.Message != "" {
		message = body.Message
	}
	kind := fencing.Failed
	advice := ""
	switch {
	case a.Status == 401:
		kind = fencing.Unauthorized
		advice = "; the username must be an API token name such as nodefence@pve!fence, and the password its secret; the token may also have expired"
	case a.Status == 403:
		kind = fencing.Forbidden
		advice = "; see docs/providers/proxmox.md for the required privileges"
	case a.Status == 429, a.Status == 503:
		kind = fencing.Busy
	case a.Status >= 595 && a.Status <= 599:
		// The responding node could not forward the request.
		kind = fencing.Unreachable
		advice = "; the Proxmox node that responded cannot reach the node that hosts the virtual machine"
	case a.Status >= 300 && a.Status < 400, a.Status == 404:
		kind = fencing.Malformed
		advice = "; check that this address is the Proxmox VE API"
	case strings.Contains(message, "does not exist"):
		// Matching on text only refines the kind of a failure.
		kind = fencing.NotFound
		advice = "; the machine may have just moved to another node"
	}
	p := providers.Problemf(kind, "%s: %d %s%s", path, a.Status, providers.Sanitize(message), advice)
	p.Refused, p.RetryAfter = a.Status < 500, providers.RetryAfter(a.Header, now)
	p.Throttled = a.Status == 429 // from a reverse proxy: pveproxy queues connections instead
	return p
}
