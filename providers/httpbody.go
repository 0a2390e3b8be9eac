package providers

import (
	"bytes"
	"compress/gzip"
	"fmt"
	"io"
	"net/http"
	"strings"
)

// read returns the whole response body, within the size limit. With an error, it returns the part
// that was read.
//
// Some services compress without being asked to. HPE's iLO 5 does so for its static resources.
func (h *HTTP) read(resp *http.Response) ([]byte, error) {
	defer func() { _ = resp.Body.Close() }()
	b, err := h.readLimited(resp.Body)
	packed := []byte{0x1f, 0x8b} // RFC 1952 section 2.3.1
	if err != nil || !strings.EqualFold(resp.Header.Get("Content-Encoding"), "gzip") || !bytes.HasPrefix(b, packed) {
		return b, err
	}
	unpacked, err := gzip.NewReader(bytes.NewReader(b))
	if err != nil {
		return nil, fmt.Errorf("the response cannot be decompressed: %w", err)
	}
	resp.Header.Del("Content-Encoding") // for callers that forward the response
	return h.readLimited(unpacked)
}

// readLimited reads r to the end, or fails at the size limit.
func (h *HTTP) readLimited(r io.Reader) ([]byte, error) {
	b, err := io.ReadAll(io.LimitReader(r, h.maxBody+1))
	if err == nil && int64(len(b)) > h.maxBody {
		return b[:h.maxBody], fmt.Errorf("%w: more than %d bytes", ErrBodyTooLong, h.maxBody)
	}
	return b, err
}
