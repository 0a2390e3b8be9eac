package cli

import "github.com/nodefence/nodefence/controller/metrics"

// Build identifies this program. Package main sets it at startup, because the linker flags name its variables.
var Build metrics.Build

// UnknownVersion is the version of a build that has none.
const UnknownVersion = "dev"
