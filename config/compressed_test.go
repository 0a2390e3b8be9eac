package config

import (
	"bytes"
	"compress/gzip"
	"encoding/base64"
	"errors"
	"fmt"
	"reflect"
	"regexp"
	"strings"
	"testing"
)

func compressed(t *testing.T, text string) string {
	t.Helper()
	var b bytes.Buffer
	w := gzip.NewWriter(&b)
	_, err := w.Write([]byte(text))
	if err := errors.Join(err, w.Close()); err != nil {
		t.Fatal(err)
	}
	return base64.StdEncoding.EncodeToString(b.Bytes())
}

func TestCompressedFile(t *testing.T) {
	text := good + "  mode: Fence\n"
	want := mustParse(t, text).Groups[0].Policy()
	oneLine := compressed(t, text)
	wrapped := regexp.MustCompile(".{76}").ReplaceAllString(oneLine, "$0\n") + "\n"
	for name, file := range map[string]string{
		"one line":             oneLine,
		"wrapped, like base64": wrapped,
		"saved on Windows":     "\ufeff" + strings.ReplaceAll(wrapped, "\n", "\r\n"),
		"written on Windows":   compressed(t, "\ufeff"+strings.ReplaceAll(text, "\n", "\r\n")),
	} {
		if c, err := Parse([]byte(file), stubRegistry()); err != nil || !reflect.DeepEqual(c.Groups[0].Policy(), want) {
			t.Errorf("%s: got error %v, want none and the policy of the uncompressed file", name, err)
		}
	}
}

// TestDamagedCompressedFile checks that no part of a compressed file passes for the whole. A prefix of
// the text would be a valid configuration with other settings.
func TestDamagedCompressedFile(t *testing.T) {
	whole := compressed(t, good+"  mode: Observe\n")
	for n := range len(whole) {
		if _, err := Parse([]byte(whole[:n]), stubRegistry()); err == nil {
			t.Errorf("the first %d of %d bytes are accepted", n, len(whole))
		}
	}
	middle := len(whole) / 2
	for file, want := range map[string]string{
		whole[:middle] + "AAAA" + whole[middle+4:]:           "compressed file cannot be read",
		whole + "\nbudget: {maxConcurrent: 2}\n":             "compressed file cannot be read",
		compressed(t, good+"#"+strings.Repeat("x", MaxSize)): fmt.Sprintf("more than %d bytes", MaxSize),
		compressed(t, whole):                                 "must be a mapping",
		compressed(t, good+"  mode: Fense\n"):                "line 13: groups[0].mode",
	} {
		if _, err := Parse([]byte(file), stubRegistry()); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%.40s: got error %v, want %q", file, err, want)
		}
	}
}
