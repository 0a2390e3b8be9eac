package ipmibmc

import (
	"context"

	"github.com/bougou/go-ipmi/pkg/bmc"
	"github.com/bougou/go-ipmi/pkg/handlers"
	"github.com/bougou/go-ipmi/pkg/types"
)

// Doors are ways into a controller that many are delivered with. Cipher suite 0, which
// asks for no password, is one more: name it in Config.CipherSuites.
type Doors struct {
	// Anonymous: user 1 has neither name nor password, and may log in.
	Anonymous bool
	// NullUserPassword: user 1 has no name, but this password.
	NullUserPassword string
	// NoAuthentication: sessions of IPMI 1.5 are accepted without any.
	NoAuthentication bool
	// OnlyV15: the controller is from before IPMI 2.0 and knows nothing of it.
	OnlyV15 bool
}

func (d Doors) options() []bmc.Option {
	if d.NoAuthentication {
		return []bmc.Option{bmc.WithV15AuthTypes([]bmc.V15AuthType{bmc.V15AuthTypeNone, bmc.V15AuthTypeMD5})}
	}
	return []bmc.Option{bmc.WithV15Disabled()}
}

// firstUser makes what slot 1 is kept for: the user without a name.
func (d Doors) firstUser(u *bmc.User) error {
	u.Enabled = d.Anonymous || d.NullUserPassword != ""
	if d.NullUserPassword != "" {
		u.SetPassword([]byte(d.NullUserPassword))
	}
	u.ChannelAccess[lanChannel] = bmc.UserChannelAccess{MaxPrivilege: bmc.PrivilegeLevelAdministrator, Enabled: u.Enabled}
	return nil
}

// oldCapabilities are those of a controller that stumbles over the bit that asks for
// IPMI 2.0, which was reserved before.
func oldCapabilities(_ context.Context, _ *handlers.HandlerContext, req []byte) ([]byte, types.CompletionCode, error) {
	const md5, namedUsers, codeInvalidField = 0x04, 0x04, 0xCC
	if len(req) != 2 || req[0]&0x80 != 0 {
		return nil, codeInvalidField, nil
	}
	return []byte{lanChannel, md5, namedUsers, 0, 0, 0, 0, 0}, types.CodeOK, nil
}

// isV20 tells RMCP+ packets by their format, the byte behind the RMCP header.
func isV20(pkt []byte) bool { return len(pkt) > 4 && pkt[4] == 0x06 }
