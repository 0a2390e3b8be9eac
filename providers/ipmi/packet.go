package ipmi

import (
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/bougou/go-ipmi/pkg/crypto"
	"github.com/bougou/go-ipmi/pkg/protocol"
	"github.com/bougou/go-ipmi/pkg/types"
)

// This file encodes RMCP+ packets (section 13). Within a session, a response is accepted only if it
// is encrypted and has the session's ID and a valid integrity code.

const (
	version   = 0x06 // RMCP version
	classIPMI = 0x07

	rmcpHeader    = 4
	sessionHeader = 12
	payloadStart  = rmcpHeader + sessionHeader

	flagEncrypted     = 0x80
	flagAuthenticated = 0x40

	nextHeader = 0x07

	bmcAddress     = 0x20
	consoleAddress = 0x81
)

// errUnrelated marks a datagram that is invalid, late or meant for another client. The real
// response may still arrive.
var errUnrelated = errors.New("not a response to this request")

// errLate marks an authentic response to an earlier command. A slow BMC responds to each retransmission, which is no
// protocol error.
var errLate = fmt.Errorf("%w: it is late", errUnrelated)

// suite is a cipher suite: an authentication, an integrity and an encryption algorithm.
type suite struct {
	id        int
	auth      types.AuthAlg
	integrity types.IntegrityAlg
	crypt     types.CryptAlg
}

// suites are the supported cipher suites. Those without integrity protection or encryption are
// deliberately omitted.
var suites = map[int]suite{
	3:  {3, types.AuthAlg_HMAC_SHA1, types.IntegrityAlg_HMAC_SHA1_96, types.CryptAlg_AES_CBC_128},
	17: {17, types.AuthAlg_HMAC_SHA256, types.IntegrityAlg_HMAC_SHA256_128, types.CryptAlg_AES_CBC_128},
}

// plainPacket returns an RMCP+ packet outside any session.
func plainPacket(payload types.PayloadType, data []byte) []byte {
	return protocol.BuildRMCPPlusPacket(uint8(payload), 0, 0, 0, data)
}

// openPlain returns the payload of an RMCP+ packet outside any session.
func openPlain(pkt []byte, want types.PayloadType) ([]byte, error) {
	if err := checkRMCP(pkt); err != nil {
		return nil, err
	}
	id, seq, payload, flags, data, ok := protocol.ParseRMCPPlusHeader(pkt)
	if !ok || id != 0 || seq != 0 || flags&(flagEncrypted|flagAuthenticated) != 0 || payload != uint8(want) {
		return nil, fmt.Errorf("%w: no plain payload of type %#02x", errUnrelated, uint8(want))
	}
	return data, nil
}

// sessionlessPacket wraps msg in an unauthenticated IPMI 1.5 packet, which every BMC must accept
// (section 22.13).
func sessionlessPacket(msg []byte) []byte {
	pkt := []byte{version, 0, 0xff, classIPMI, 13: byte(len(msg))}
	return append(pkt, msg...)
}

// sessionlessMessage returns the message in an unauthenticated IPMI 1.5 or RMCP+ packet.
func sessionlessMessage(pkt []byte) ([]byte, error) {
	if checkRMCP(pkt) == nil {
		return openPlain(pkt, types.PayloadTypeIPMI)
	}
	const start = 14
	if len(pkt) < start || pkt[0] != version || pkt[3]&0x1f != classIPMI || !bytes.Equal(pkt[4:13], make([]byte, 9)) {
		return nil, fmt.Errorf("%w: not a sessionless packet", errUnrelated)
	}
	end := start + int(pkt[13])
	if len(pkt) < end { // a longer packet is valid: old network chips need padding
		return nil, fmt.Errorf("%w: truncated", errUnrelated)
	}
	return pkt[start:end], nil
}

func checkRMCP(pkt []byte) error {
	const formatRMCPPlus = 0x06
	if len(pkt) < payloadStart || pkt[0] != version || pkt[3]&0x1f != classIPMI || pkt[4] != formatRMCPPlus {
		return fmt.Errorf("%w: not an RMCP+ packet", errUnrelated)
	}
	return nil
}

// keys holds the IDs and keys that protect a session's packets.
type keys struct {
	suite     suite
	bmcID     uint32 // session ID in packets to the BMC
	consoleID uint32 // session ID in packets from the BMC
	k1, k2    []byte
	// block caches the cipher for k2.
	block cipher.Block
}

// cipher returns the session's block cipher. Call it only after the login has set k2.
func (k *keys) cipher() (_ cipher.Block, err error) {
	if k.block == nil {
		k.block, err = aes.NewCipher(k.k2[:16])
	}
	return k.block, err
}

// seal encrypts and signs one message to the BMC.
func (k *keys) seal(seq uint32, msg []byte) ([]byte, error) {
	block, err := k.cipher()
	if err != nil {
		return nil, err
	}
	body := crypto.PadAES(msg)
	payload := make([]byte, aes.BlockSize+len(body))
	_, _ = rand.Read(payload[:aes.BlockSize]) // never fails
	cipher.NewCBCEncrypter(block, payload[:aes.BlockSize]).CryptBlocks(payload[aes.BlockSize:], body)
	pkt := protocol.BuildRMCPPlusPacket(uint8(types.PayloadTypeIPMI), flagEncrypted|flagAuthenticated, k.bmcID, seq, payload)
	pad := types.IntegrityPadLen(sessionHeader, len(payload))
	pkt = append(pkt, bytes.Repeat([]byte{0xff}, pad)...)
	pkt = append(pkt, byte(pad), nextHeader)
	code, err := crypto.SessionIntegrityAuthCode(k.suite.integrity, pkt[rmcpHeader:], k.k1, "")
	if err != nil {
		return nil, err
	}
	return append(pkt, code...), nil
}

// open verifies and decrypts one packet from the BMC.
func (k *keys) open(pkt []byte) ([]byte, error) {
	if err := checkRMCP(pkt); err != nil {
		return nil, err
	}
	id, _, payload, flags, data, ok := protocol.ParseRMCPPlusHeader(pkt)
	codeLen, known := crypto.IntegrityAuthCodeLen(k.suite.integrity)
	switch {
	case !ok || !known:
		return nil, fmt.Errorf("%w: truncated", errUnrelated)
	case id != k.consoleID:
		return nil, fmt.Errorf("%w: it belongs to another session", errUnrelated)
	case payload != uint8(types.PayloadTypeIPMI) || flags&(flagEncrypted|flagAuthenticated) != flagEncrypted|flagAuthenticated:
		return nil, fmt.Errorf("%w: not encrypted and signed", errUnrelated)
	case len(pkt) < payloadStart+len(data)+2+codeLen:
		return nil, fmt.Errorf("%w: no integrity code", errUnrelated)
	}
	signed := len(pkt) - codeLen
	code, err := crypto.SessionIntegrityAuthCode(k.suite.integrity, pkt[rmcpHeader:signed], k.k1, "")
	if err != nil || !crypto.Equal(code, pkt[signed:]) {
		return nil, fmt.Errorf("%w: its integrity code is wrong", errUnrelated)
	}
	return k.decrypt(data)
}

// sequenceOf returns the session sequence number of a packet that open has accepted.
func sequenceOf(pkt []byte) uint32 {
	_, seq, _, _, _, _ := protocol.ParseRMCPPlusHeader(pkt)
	return seq
}

func (k *keys) decrypt(data []byte) ([]byte, error) {
	if len(data) < 2*aes.BlockSize || len(data)%aes.BlockSize != 0 {
		return nil, fmt.Errorf("%w: encrypted payload of %d bytes", errUnrelated, len(data))
	}
	block, err := k.cipher()
	if err != nil {
		return nil, err
	}
	plain := make([]byte, len(data)-aes.BlockSize)
	cipher.NewCBCDecrypter(block, data[:aes.BlockSize]).CryptBlocks(plain, data[aes.BlockSize:])
	end := len(plain) - 1 - int(plain[len(plain)-1])
	if end < 0 {
		return nil, fmt.Errorf("%w: padding longer than the message", errUnrelated)
	}
	return plain[:end], nil
}

// command identifies an IPMI command.
type command struct {
	netFn, cmd uint8
	name       string
}

var (
	cmdChassisStatus  = command{0x00, 0x01, "Get Chassis Status"}
	cmdChassisControl = command{0x00, 0x02, "Chassis Control"}
	cmdACPIState      = command{0x06, 0x07, "Get ACPI Power State"}
	cmdSystemGUID     = command{0x06, 0x37, "Get System GUID"}
	cmdPrivilege      = command{0x06, 0x3b, "Set Session Privilege Level"}
	cmdCloseSession   = command{0x06, 0x3c, "Close Session"}

	cmdAuthCapabilities = command{0x06, 0x38, "Get Channel Authentication Capabilities"}
	cmdCipherSuites     = command{0x06, 0x54, "Get Channel Cipher Suites"}
)

// request returns the request message for c (section 13.8).
func (c command) request(rqSeq uint8, data []byte) []byte {
	msg := []byte{bmcAddress, c.netFn << 2, 0, consoleAddress, rqSeq << 2, c.cmd}
	msg[2] = checksum(msg[:2])
	msg = append(msg, data...)
	return append(msg, checksum(msg[3:]))
}

// reply returns the completion code and data in msg, which must be the response to the request with
// sequence number rqSeq.
func (c command) reply(msg []byte, rqSeq uint8) (code uint8, data []byte, err error) {
	const header, trailer = 7, 1
	if len(msg) < header+trailer {
		return 0, nil, fmt.Errorf("%w: a message of %d bytes", errUnrelated, len(msg))
	}
	// The requester's address (byte 0) is not checked. Some BMCs put their own address there, and
	// the session and sequence number already identify the response.
	if msg[1]>>2 != c.netFn|1 || msg[4]>>2 != rqSeq || msg[5] != c.cmd {
		return 0, nil, fmt.Errorf("%w: it responds to another command", errUnrelated)
	}
	// Nor are the checksums, which some Supermicro X9 boards get wrong. The integrity code protects
	// a response in a session, and no other response is part of a proof.
	return msg[6], msg[header : len(msg)-trailer], nil
}

// checksum returns the byte that makes the sum of b zero.
func checksum(b []byte) (sum uint8) {
	for _, v := range b {
		sum -= v
	}
	return sum
}

func le32(v uint32) []byte { return binary.LittleEndian.AppendUint32(nil, v) }
