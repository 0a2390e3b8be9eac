package textfile_test

import (
	"encoding/binary"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"unicode/utf16"

	"github.com/nodefence/nodefence/providers/textfile"
)

const text = "größe: ½ 🙂\r\n"

func utf(order binary.AppendByteOrder, s string) string {
	var b []byte
	for _, u := range utf16.Encode([]rune(s)) {
		b = order.AppendUint16(b, u)
	}
	return string(b)
}

func TestDecode(t *testing.T) {
	for name, x := range map[string]struct{ in, want string }{
		"UTF-8":                 {text, text},
		"UTF-8 with a mark":     {"\ufeff" + text, text},
		"UTF-16 LE":             {utf(binary.LittleEndian, "\ufeff"+text), text},
		"UTF-16 BE":             {utf(binary.BigEndian, "\ufeff"+text), text},
		"an old Mac's lines":    {"a\rb\r", "a\nb\n"},
		"nothing":               {"", ""},
		"only a mark":           {"\ufeff", ""},
		"a password in Latin-1": {"gr\xf6\xdfe", "gr\xf6\xdfe"},
	} {
		if got, err := textfile.Decode([]byte(x.in)); err != nil || string(got) != x.want {
			t.Errorf("%s: %q, %v", name, got, err)
		}
	}
	for name, in := range map[string]string{
		"UTF-16 LE without a mark": utf(binary.LittleEndian, text),
		"UTF-16 BE without a mark": utf(binary.BigEndian, text),
		"UTF-16, cut":              utf(binary.LittleEndian, "\ufeff"+text)[:9],
		"UTF-16, half a letter":    utf(binary.LittleEndian, "\ufeffa") + "\x3d\xd8b\x00",
		"UTF-32":                   "\xff\xfe\x00\x00a\x00\x00\x00",
	} {
		if got, err := textfile.Decode([]byte(in)); !errors.Is(err, textfile.ErrEncoding) {
			t.Errorf("%s: %q, %v", name, got, err)
		}
	}
}

func TestRead(t *testing.T) {
	path := filepath.Join(t.TempDir(), "a")
	if err := os.WriteFile(path, []byte(strings.Repeat("x", 100)), 0o600); err != nil {
		t.Fatal(err)
	}
	if got, err := textfile.Read(path, 100); err != nil || len(got) != 100 {
		t.Errorf("%d, %v", len(got), err)
	}
	if _, err := textfile.Read(path, 99); err == nil || err.Error() != path+" has more than 99 bytes" {
		t.Errorf("%v", err)
	}
	if _, err := textfile.Read("/dev/zero", 1<<20); err == nil {
		t.Error("a file without an end is read")
	}
}
