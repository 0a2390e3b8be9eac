package webhook

import (
	"encoding/json"
	"errors"
	"net/url"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
)

// options are a provider entry's options.
type options struct {
	// The endpoint's URL, which must begin with `https://`. Required.
	URL string `json:"url"`
}

func parseOptions(raw json.RawMessage) (options, error) {
	var o options
	if err := providers.DecodeOptions(raw, &o); err != nil {
		return o, err
	}
	u, err := url.Parse(o.URL)
	if err != nil || u.Scheme != "https" || u.Host == "" || u.User != nil || u.Fragment != "" {
		return o, errors.New("options.url: must be a URL such as https://power.example.com/nodefence, without a username or password")
	}
	return o, nil
}

// checkMachine validates the machine's configuration.
func checkMachine(m providers.Machine) error {
	switch {
	case m.Address == "":
		return providers.Problemf(fencing.Misconfigured, "the address is empty: it must be the machine's name at the endpoint")
	case m.System != "":
		return providers.Problemf(fencing.Misconfigured, "system is set, but a machine is identified by its address alone; remove system")
	case m.Credentials.Username == "" || m.Credentials.Password == "":
		return providers.Problemf(fencing.Misconfigured, "the credentials are missing the key's name (username) or the key (password)")
	}
	return nil
}
