package cli

import (
	"fmt"
	"io"

	"github.com/nodefence/nodefence/providers/textfile"
)

// Size limits for input files. The API server stores objects of at most 1.5 MB, and their YAML has
// more white space.
const (
	MaxCaseBytes     = 4 << 20
	MaxScenarioBytes = 16 << 20
)

// ReadText returns the text of a file, or of in if name is "-".
func ReadText(name string, in io.Reader, limit int64) ([]byte, error) {
	if name == "-" {
		return textfile.ReadFrom(in, limit)
	}
	return textfile.Read(name, limit)
}

// ReadBytes is like ReadText, but does not decode the data, which may be a workbook.
func ReadBytes(name string, in io.Reader, limit int64) ([]byte, error) {
	if name != "-" {
		return textfile.Bytes(name, limit)
	}
	data, err := io.ReadAll(io.LimitReader(in, limit+1)) // the caller rejects data above the limit
	if err != nil {
		return nil, fmt.Errorf("read standard input: %w", err)
	}
	return data, nil
}
