package libvirt

import (
	"context"
	"errors"
	"net"

	"golang.org/x/crypto/ssh"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
)

// hostKeyAlgorithms determines which key a host presents. Changing the order would break users'
// pins.
var hostKeyAlgorithms = []string{ssh.KeyAlgoED25519, ssh.KeyAlgoECDSA256, ssh.KeyAlgoECDSA384, ssh.KeyAlgoECDSA521, ssh.KeyAlgoRSASHA512, ssh.KeyAlgoRSASHA256}

// ShownHostKey returns a host's SSH key. It aborts the handshake before authentication.
func (d *driver) ShownHostKey(ctx context.Context, address string) (kind, fingerprint string, err error) {
	e, err := parseAddress(address, d.opts.Socket)
	switch {
	case err != nil:
		return "", "", err
	case e.transport != overSSH:
		return "", "", errors.New("the address does not use SSH, so there is no host key")
	}
	ctx, cancel := providers.WithDefaultTimeout(ctx)
	defer cancel()
	raw, err := (&net.Dialer{}).DialContext(ctx, "tcp", e.host)
	if err != nil {
		return "", "", explain(ctx, e, err, "")
	}
	context.AfterFunc(ctx, func() { _ = raw.Close() })
	shown := make(chan ssh.PublicKey, 1)
	_, _, _, err = ssh.NewClientConn(raw, e.host, &ssh.ClientConfig{HostKeyAlgorithms: hostKeyAlgorithms, HostKeyCallback: func(_ string, _ net.Addr, key ssh.PublicKey) error {
		shown <- key
		return errors.New("the connection was opened only to read the host key")
	}})
	select {
	case key := <-shown:
		return key.Type(), ssh.FingerprintSHA256(key), nil
	default:
		return "", "", explain(ctx, e, err, "")
	}
}

// PinnedHostKeys returns options.hostKeys. With a key file it returns nil, because the password is
// then the key's passphrase, which no host may receive.
func (d *driver) PinnedHostKeys() map[string]string {
	if d.opts.KeyFile != "" || d.opts.Socket != defaultSocket {
		return nil
	}
	return d.opts.HostKeys
}

// verifyPinned checks a host's key against options.hostKeys.
func (o options) verifyPinned(host string, _ net.Addr, key ssh.PublicKey) error {
	shown := ssh.FingerprintSHA256(key)
	for address, fingerprint := range o.HostKeys {
		e, _ := parseAddress(address, o.Socket) // validated by parseOptions
		if e.host == host && fingerprint == shown {
			return nil
		}
	}
	return providers.Problemf(fencing.Untrusted, "%s presented the %s key %s, which is not its key in options.hostKeys: verify the key "+
		"on the host (ssh-keygen -l) before you add it", host, key.Type(), shown)
}
