package ipmibmc

import (
	"encoding/binary"

	"github.com/bougou/go-ipmi/pkg/bmc"
	"github.com/bougou/go-ipmi/pkg/types"
)

// setupHeader is the length of the RMCP and RMCP+ headers before a session setup message.
const setupHeader = 16

// setupMessage returns the type and payload of a session setup packet. The payload is nil for any other packet.
func setupMessage(pkt []byte) (types.PayloadType, []byte) {
	if len(pkt) < setupHeader+8 || !isV20(pkt) || inSession(pkt) {
		return 0, nil
	}
	return types.PayloadType(pkt[5]), pkt[setupHeader:]
}

// checkLogin applies the bad password threshold to a request before the server handles it.
//
// A client with a wrong password rejects RAKP 2, and reports that in RAKP 3. The BMC counts this as a failed login,
// which is the stricter of the two possible interpretations. It does not count a client that sends no RAKP 3.
func (b *BMC) checkLogin(pkt []byte) {
	kind, payload := setupMessage(pkt)
	switch {
	case payload == nil:
	case kind == types.PayloadTypeRAKPMessage1:
		b.disableLockedUsers()
	case kind == types.PayloadTypeRAKPMessage3:
		if name, ok := b.userOf(binary.LittleEndian.Uint32(payload[4:])); ok {
			b.LogIn(name, payload[1] == 0, b.cfg.Lockout)
			b.mu.Lock()
			b.logins++
			b.mu.Unlock()
		}
	}
}

// Logins returns the number of logins so far, including those that failed.
func (b *BMC) Logins() int {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.logins
}

// disableLockedUsers disables the users that are locked, and enables the others.
func (b *BMC) disableLockedUsers() {
	for i, u := range b.cfg.Users {
		enabled := !b.Locked(u.Name)
		// Update fails only for a missing slot, and Start created this one.
		_ = b.bmc.Users.Update(uint8(i+2), func(u *bmc.User) error { u.Enabled = enabled; return nil })
	}
}

// userOf returns the name of the user who is opening a session.
func (b *BMC) userOf(sessionID uint32) (string, bool) {
	s, err := b.bmc.Sessions.Get(sessionID)
	if err != nil {
		return "", false
	}
	s.ProcMu.Lock()
	defer s.ProcMu.Unlock()
	if s.User == nil {
		return "", false
	}
	return s.User.Name, true
}
