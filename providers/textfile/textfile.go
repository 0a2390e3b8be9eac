// Package textfile reads files that users provide, within a size limit. It accepts UTF-8 with or
// without a byte order mark, and the UTF-16 that Notepad and Windows PowerShell write. It does not
// interpret the text.
//
// This package is part of nodefence's implementation, and is not meant for other programs.
package textfile

import (
	"bytes"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"os"
	"unicode/utf8"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// Read returns a file of at most limit bytes as UTF-8 without a byte order mark. The error names
// the file.
func Read(path string, limit int64) ([]byte, error) {
	data, err := Bytes(path, limit)
	if err != nil {
		return nil, err
	}
	text, err := Decode(data)
	if err != nil {
		return nil, fmt.Errorf("%s %w", path, err)
	}
	return text, nil
}

// ReadFrom is like Read for an open reader.
func ReadFrom(r io.Reader, limit int64) ([]byte, error) {
	data, err := bytesFrom(r, limit)
	if err != nil {
		return nil, err
	}
	return Decode(data)
}

// Bytes returns a file of at most limit bytes without decoding it.
func Bytes(path string, limit int64) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	data, err := bytesFrom(f, limit)
	if err := errors.Join(err, f.Close()); err != nil {
		return nil, fmt.Errorf("%s %w", path, err)
	}
	return data, nil
}

func bytesFrom(r io.Reader, limit int64) ([]byte, error) {
	data, err := io.ReadAll(io.LimitReader(r, limit+1))
	if err != nil {
		return nil, fmt.Errorf("cannot be read: %w", err)
	}
	if int64(len(data)) > limit {
		return nil, fmt.Errorf("has more than %d bytes", limit)
	}
	return data, nil
}

// ErrEncoding is the cause when a text cannot be decoded.
var ErrEncoding = errors.New("is not UTF-8 text: save it as UTF-8")

// Decode returns data as UTF-8 without a byte order mark. Text without a mark keeps its encoding.
func Decode(data []byte) ([]byte, error) {
	text, _, err := transform.Bytes(unicode.BOMOverride(transform.Nop), data)
	if err != nil {
		return nil, fmt.Errorf("%w (%w)", ErrEncoding, err)
	}
	wide := bytes.HasPrefix(data, []byte{0xff, 0xfe}) || bytes.HasPrefix(data, []byte{0xfe, 0xff})
	switch damaged := wide && bytes.ContainsRune(text, utf8.RuneError); {
	case damaged, bytes.IndexByte(text[:min(2, len(text))], 0) >= 0: // a leading NUL means UTF-32, or UTF-16 without a mark
		return nil, ErrEncoding
	}
	if bytes.IndexByte(text, '\n') < 0 { // classic Mac OS line endings
		text = bytes.ReplaceAll(text, []byte("\r"), []byte("\n"))
	}
	return text, nil
}

// Foreign returns the number of the first line that is not valid UTF-8, counting from 1, or 0 if
// there is none.
func Foreign(text []byte) int {
	line := 0
	for l := range bytes.Lines(text) {
		line++
		if !utf8.Valid(l) {
			return line
		}
	}
	return 0
}

// Plain returns an error unless the file starts as UTF-8 without a byte order mark. Use it for
// files that a library opens itself.
func Plain(path string) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	begins, err := io.ReadAll(io.LimitReader(f, 4))
	if err := errors.Join(err, f.Close()); err != nil {
		return err
	}
	if text, err := Decode(begins); err != nil || len(text) != len(begins) {
		return fmt.Errorf("%s %w, without a byte order mark", path, ErrEncoding)
	}
	return nil
}

// MaxPEM bounds a file with certificates or a key, in bytes.
const MaxPEM = 1 << 20

// KeyPair reads a certificate and its key, both in PEM form.
func KeyPair(certificate, key string) (tls.Certificate, error) {
	chain, err := Read(certificate, MaxPEM)
	if err != nil {
		return tls.Certificate{}, err
	}
	private, err := Read(key, MaxPEM)
	if err != nil {
		return tls.Certificate{}, err
	}
	return tls.X509KeyPair(chain, private)
}
