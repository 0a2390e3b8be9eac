package ipmibmc

import (
	"context"

	"github.com/bougou/go-ipmi/pkg/bmc"
	"github.com/bougou/go-ipmi/pkg/handlers"
	"github.com/bougou/go-ipmi/pkg/types"
)

// Doors are insecure login methods that many BMCs enable by default. For cipher suite 0, which
// needs no password, use Config.CipherSuites.
type Doors struct {
	// Anonymous enables user 1 without a name or password.
	Anonymous bool
	// NullUserPassword enables user 1 without a name, with this password.
	NullUserPassword string
	// NoAuthentication accepts unauthenticated IPMI 1.5 sessions.
	NoAuthentication bool
	// OnlyV15 disables IPMI 2.0.
	OnlyV15 bool
}

func (d Doors) options() []bmc.Option {
	if d.NoAuthentication {
		return []bmc.Option{bmc.WithV15AuthTypes([]bmc.V15AuthType{bmc.V15AuthTypeNone, bmc.V15AuthTypeMD5})}
	}
	return []bmc.Option{bmc.WithV15Disabled()}
}

// firstUser configures slot 1, which is reserved for the unnamed user.
func (d Doors) firstUser(u *bmc.User) error {
	u.Enabled = d.Anonymous || d.NullUserPassword != ""
	if d.NullUserPassword != "" {
		u.SetPassword([]byte(d.NullUserPassword))
	}
	u.ChannelAccess[lanChannel] = bmc.UserChannelAccess{MaxPrivilege: bmc.PrivilegeLevelAdministrator, Enabled: u.Enabled}
	return nil
}

// oldCapabilities imitates a BMC that rejects the IPMI 2.0 bit, which used to be reserved.
func oldCapabilities(_ context.Context, _ *handlers.HandlerContext, req []byte) ([]byte, types.CompletionCode, error) {
	const md5, namedUsers, codeInvalidField = 0x04, 0x04, 0xCC
	if len(req) != 2 || req[0]&0x80 != 0 {
		return nil, codeInvalidField, nil
	}
	return []byte{lanChannel, md5, namedUsers, 0, 0, 0, 0, 0}, types.CodeOK, nil
}

// isV20 reports whether pkt is an RMCP+ packet, by the byte after the RMCP header.
func isV20(pkt []byte) bool { return len(pkt) > 4 && pkt[4] == 0x06 }
