package providers

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"net/http"
	"strconv"
	"time"
)

// The headers of a signed message.
const (
	headerKey       = "Nodefence-Key"
	HeaderTime      = "Nodefence-Time"
	headerNonce     = "Nodefence-Nonce"
	HeaderSignature = "Nodefence-Signature"
)

// signatureVersion is part of the signed text.
const signatureVersion = 1

// Sign returns the HMAC-SHA-256 of a message in hexadecimal. The message type (question, answer or
// event) is signed too, so that one type cannot be replayed as another.
func Sign(key, what, at, nonce string, body []byte) string {
	h := hmac.New(sha256.New, []byte(key))
	_, _ = fmt.Fprintf(h, "nodefence-webhook-%d %s\n%s\n%s\n", signatureVersion, what, at, nonce) // writing to a hash cannot fail
	_, _ = h.Write(body)
	return hex.EncodeToString(h.Sum(nil))
}

// SignedHeader returns the headers that authenticate body. The username is the key's name, and the
// password is the key.
func SignedHeader(c Credentials, what, nonce string, now time.Time, body []byte) http.Header {
	at := strconv.FormatInt(now.Unix(), 10)
	return http.Header{headerKey: {c.Username}, HeaderTime: {at}, headerNonce: {nonce}, HeaderSignature: {Sign(c.Password, what, at, nonce, body)}}
}
