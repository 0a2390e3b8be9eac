package health

import (
	"errors"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/nodefence/nodefence/fencing"
)

const maxQuotedError = 500

// Quote returns an error as one bounded line, in the API server's own words if it has responded. It returns "" for nil.
func Quote(err error) string {
	if err == nil {
		return ""
	}
	var status *apierrors.StatusError
	if errors.As(err, &status) {
		err = status
	}
	return fencing.Truncate(strings.Join(strings.Fields(err.Error()), " "), maxQuotedError)
}
