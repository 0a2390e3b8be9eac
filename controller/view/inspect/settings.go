package inspect

import (
	"strings"

	"github.com/nodefence/nodefence/config"
)

// settings returns the policy as a configuration file has it, by the paths of its keys.
func (in PolicyInForce) settings() map[string]string {
	all := map[string]string{}
	for field, value := range in.Policy {
		key := config.KeyOfPolicyField(field)
		switch {
		case field == "Group":
			all["name"] = value
		case key == "", strings.HasSuffix(field, "Percent"): // A percentage shares its key with its number.
		case in.Policy[field+"Percent"] == "true":
			all[key] = value + "%"
		case strings.HasPrefix(value, "["):
			all[key] = strings.ReplaceAll(value, " ", ", ")
		default:
			all[key] = value
		}
	}
	return all
}
