package providers

// Front is the former name of Adapter.
//
// Deprecated: use Adapter.
type Front = Adapter

// Said is the former name of PowerReport.
//
// Deprecated: use PowerReport.
type Said = PowerReport

// Kept is the former name of SessionCache.
//
// Deprecated: use SessionCache.
type Kept[K, T comparable] = SessionCache[K, T]

// Manners is the former name of HTTPQuirks.
//
// Deprecated: use HTTPQuirks.
type Manners = HTTPQuirks

// Holder is the former name of MinProofWindow.
//
// Deprecated: use MinProofWindow.
type Holder = MinProofWindow

// Managed is the former name of SharedServer.
//
// Deprecated: use SharedServer.
type Managed = SharedServer
