// Package textfile reads text as people save it: as UTF-8, with a byte order mark or without, or as UTF-16, which
// Notepad and the > of Windows PowerShell write. Whoever reads a file that a person has made reads it here.
//
// What lives here: the encoding, and a bound for the size. What must not: what the text means.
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

// Read gives the text of a file of at most limit bytes as UTF-8, without a byte order mark. The error names the file.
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

// ReadFrom is the same for what is open already.
func ReadFrom(r io.Reader, limit int64) ([]byte, error) {
	data, err := bytesFrom(r, limit)
	if err != nil {
		return nil, err
	}
	return Decode(data)
}

// Bytes gives a file of at most limit bytes as it is.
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

// Decode gives a text as UTF-8, without a byte order mark. One that has no such mark is given as it is.
func Decode(data []byte) ([]byte, error) {
	text, _, err := transform.Bytes(unicode.BOMOverride(transform.Nop), data)
	if err != nil {
		return nil, fmt.Errorf("%w (%w)", ErrEncoding, err)
	}
	wide := bytes.HasPrefix(data, []byte{0xff, 0xfe}) || bytes.HasPrefix(data, []byte{0xfe, 0xff})
	switch damaged := wide && bytes.ContainsRune(text, utf8.RuneError); {
	case damaged, bytes.IndexByte(text[:min(2, len(text))], 0) >= 0: // UTF-16 without its mark, and UTF-32, begin so
		return nil, ErrEncoding
	}
	if bytes.IndexByte(text, '\n') < 0 { // where lines end as they did on the first Macs
		text = bytes.ReplaceAll(text, []byte("\r"), []byte("\n"))
	}
	return text, nil
}

// Foreign gives the first line of a text that is not UTF-8, from 1; 0 when there is none.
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

// Plain tells what keeps a library that opens the file itself from reading it as UTF-8.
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
