package ipmi

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/bougou/go-ipmi/pkg/types"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/internal/hostport"
)

// probeTimeout limits each probe, so that an unanswered one leaves time for the others.
const probeTimeout = 2500 * time.Millisecond

var (
	weakCipherZero = providers.Weakness{
		Name:    "CipherSuiteZero",
		Message: "the BMC accepts cipher suite 0: anyone who knows a username can log in without the password and power the machine off",
		Remedy:  "disable cipher suite 0 for the BMC's LAN channel, in its console or with `ipmitool lan set CHANNEL cipher_privs`",
	}
	weakAnonymous = providers.Weakness{
		Name:    "AnonymousLogin",
		Message: "the BMC has a user with no name and no password: anyone can log in",
		Remedy:  "disable that user on the BMC (usually user 1): run `ipmitool user disable 1` on the machine",
	}
	weakNullUser = providers.Weakness{
		Name:    "NullUser",
		Message: "the BMC has a user with no name: an attacker only needs to guess the password",
		Remedy:  "disable that user on the BMC (usually user 1): run `ipmitool user disable 1` on the machine",
	}
	weakNoAuthentication = providers.Weakness{
		Name:    "NoAuthentication",
		Message: `the BMC accepts IPMI 1.5 sessions with the authentication type "none": their commands are not authenticated`,
		Remedy:  "disable IPMI 1.5 on the BMC, or its authentication type NONE for every privilege level",
	}
	weakOldProtocol = providers.Weakness{
		Name:    "OnlyIPMI15",
		Message: "the BMC supports only IPMI 1.5, which is unencrypted and which nodefence does not support",
		Remedy:  "update the BMC's firmware, or use another driver",
	}
	weakSuites = providers.Weakness{
		Name:   "OnlyWeakCipherSuites",
		Remedy: "update the BMC's firmware, and enable cipher suite 17",
	}
	weakPasswordHash = providers.Weakness{
		Name:     "PasswordHash",
		Message:  "every IPMI 2.0 BMC reveals a salted hash of the password to anyone who knows a username, which allows offline password cracking",
		Remedy:   "use a long, random, unique password, and put the BMCs on a network that only nodefence and administrators can reach",
		Inherent: true,
	}
)

// Audit probes the BMC for security weaknesses, without logging in.
func (d *driver) Audit(ctx context.Context, m providers.Machine) ([]providers.Weakness, error) {
	address, err := hostport.WithPort(m.Address, d.opts.Port)
	if err != nil {
		return nil, d.adapter.Fail(m, "check for weaknesses", providers.Problemf(fencing.Misconfigured, "%v", err))
	}
	l, err := dial(ctx, d.dial, address)
	if err != nil {
		return nil, d.adapter.Fail(m, "check for weaknesses", err)
	}
	defer l.close()
	found, err := l.audit(ctx)
	if err != nil {
		return found, d.adapter.Fail(m, "check for weaknesses", err)
	}
	return found, nil
}

func (sock *socket) audit(ctx context.Context) ([]providers.Weakness, error) {
	authCapabilities, err := sock.authCapabilities(ctx)
	if err != nil {
		return nil, err
	}
	found := authCapabilities.weaknesses()
	if !authCapabilities.v20 {
		return found, nil
	}
	suites, suitesErr := sock.suites(ctx) // first, because VirtualBMC ignores it after an Open Session
	open, zeroErr := sock.acceptsCipherZero(ctx)
	if open {
		found = append(found, weakCipherZero)
	}
	if w, weak := suiteWeakness(suites); weak {
		found = append(found, w)
	}
	return append(found, weakPasswordHash), errors.Join(zeroErr, suitesErr)
}

// weaknesses returns the weaknesses that the capabilities reveal.
func (c authCapabilities) weaknesses() (found []providers.Weakness) {
	for _, w := range []struct {
		is       bool
		weakness providers.Weakness
	}{{!c.v20, weakOldProtocol}, {c.anonymous, weakAnonymous}, {c.nullName, weakNullUser}, {c.none, weakNoAuthentication}} {
		if w.is {
			found = append(found, w.weakness)
		}
	}
	return found
}

// suiteWeakness reports whether the BMC lacks suite 17, the only supported suite that does not rely
// on SHA-1 (section 22.15.2). An empty list is inconclusive.
func suiteWeakness(listed []byte) (providers.Weakness, bool) {
	w := weakSuites
	w.Message = fmt.Sprintf("the BMC offers cipher suites %d but not 17: sessions are protected by SHA-1 or weaker", listed)
	return w, len(listed) > 0 && !slices.Contains(listed, 17)
}

// authCapabilities merges the Channel Authentication Capabilities (section 22.13) of all privilege
// levels, because each level enables its own authentication types.
func (sock *socket) authCapabilities(ctx context.Context) (all authCapabilities, err error) {
	const thisChannel, extended = 0x0e, 0x80
	for _, level := range []types.PrivilegeLevel{types.PrivilegeLevelUser, types.PrivilegeLevelOperator, types.PrivilegeLevelAdministrator} {
		code, data, err := sock.sendSessionless(ctx, cmdAuthCapabilities, []byte{thisChannel | extended, byte(level)})
		if err == nil && code != codeOK {
			// A BMC older than IPMI 2.0 may reject the extended bit.
			code, data, err = sock.sendSessionless(ctx, cmdAuthCapabilities, []byte{thisChannel, byte(level)})
		}
		if err != nil {
			return authCapabilities{}, err
		}
		if err := commandProblem(cmdAuthCapabilities, code); err != nil {
			return authCapabilities{}, err
		}
		one, err := parseAuthCapabilities(data)
		if err != nil {
			return authCapabilities{}, providers.Problemf(fencing.Malformed, "%v", err)
		}
		all = authCapabilities{v20: all.v20 || one.v20, none: all.none || one.none, nullName: all.nullName || one.nullName, anonymous: all.anonymous || one.anonymous}
	}
	return all, nil
}

// suites returns the IDs of the Channel Cipher Suites (section 22.15), which arrive 16 bytes at a
// time.
func (sock *socket) suites(ctx context.Context) ([]byte, error) {
	const thisChannel, payloadIPMI, bySuite, maxChunks, chunk = 0x0e, 0x00, 0x80, 0x40, 16
	var records []byte
	for i := range byte(maxChunks) {
		code, data, err := sock.sendSessionless(ctx, cmdCipherSuites, []byte{thisChannel, payloadIPMI, bySuite | i})
		switch {
		case err != nil:
			return nil, err
		case notImplemented(code):
			return nil, nil
		case code != codeOK:
			return nil, commandProblem(cmdCipherSuites, code)
		case len(data) == 0:
			return nil, providers.Problemf(fencing.Malformed, "%s: the response has no data", cmdCipherSuites.name)
		}
		records = append(records, data[1:]...) // data[0] is the channel number
		if len(data)-1 < chunk {
			break
		}
	}
	return parseSuites(records), nil
}

// acceptsCipherZero reports whether the BMC accepts a proposal for cipher suite 0. The probe only
// reserves a session ID (section 13.18), which it immediately cancels (section 13.22).
func (sock *socket) acceptsCipherZero(ctx context.Context) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	s := &session{socket: sock}
	s.keys.suite = suite{0, types.AuthAlg_None, types.IntegrityAlg_None, types.CryptAlg_None}
	err := s.request(ctx)
	switch {
	case err == nil:
		s.cancelSetup()
		return true, nil
	case refusesSuite(err), providers.KindOf(err) == fencing.Forbidden:
		return false, nil // rejected, or answered with other algorithms
	}
	return false, err
}

// sendSessionless sends one command outside any session. The response is unauthenticated, so it may
// be reported but proves nothing.
func (sock *socket) sendSessionless(ctx context.Context, c command, data []byte) (code uint8, reply []byte, err error) {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	var rqSeq uint8
	err = sock.exchange(ctx, c.name, func() ([]byte, error) {
		rqSeq++
		return sessionlessPacket(c.request(rqSeq, data)), nil
	}, func(pkt []byte) error {
		msg, err := sessionlessMessage(pkt)
		if err == nil {
			code, reply, err = c.reply(msg, rqSeq)
		}
		return err
	})
	return code, reply, err
}
