package host

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"
	"syscall"
)

// hostFS is the host's root directory. It resolves symbolic links within that root instead of the container's, because some
// distributions, such as NixOS, link most of /etc by absolute paths.
type hostFS string

// maxLinks is Linux's limit for one path (MAXSYMLINKS).
const maxLinks = 40

// resolve returns the host's absolute path for name, without symbolic links. The file need not exist.
func (root hostFS) resolve(name string) (string, error) {
	resolved, links := "/", 0
	for name != "" {
		var part string
		part, name, _ = strings.Cut(name, "/")
		next := path.Join(resolved, part)
		target, err := os.Readlink(filepath.Join(string(root), next))
		if err != nil { // It is not a link. Any other error recurs when the file is used.
			resolved = next
			continue
		}
		if links++; links > maxLinks {
			return "", &fs.PathError{Op: "open", Path: next, Err: syscall.ELOOP}
		}
		if path.IsAbs(target) {
			resolved = "/"
		}
		name = target + "/" + name
	}
	return resolved, nil
}

// Open implements fs.FS.
func (root hostFS) Open(name string) (fs.File, error) {
	resolved, err := root.resolve(name)
	if err != nil {
		return nil, err
	}
	return os.Open(filepath.Join(string(root), resolved))
}

// Stat implements fs.StatFS.
func (root hostFS) Stat(name string) (fs.FileInfo, error) {
	resolved, err := root.resolve(name)
	if err != nil {
		return nil, err
	}
	return os.Stat(filepath.Join(string(root), resolved))
}

// masked reports whether a file is a link to /dev/null, which is how systemd disables one.
func (l *Linux) masked(name string) bool {
	resolved, _ := hostFS(l.Root).resolve(name)
	return resolved == os.DevNull
}

// exists reports whether the machine has a file, even one that cannot be read.
func (l *Linux) exists(name string) bool {
	_, err := hostFS(l.Root).Stat(name)
	return !errors.Is(err, fs.ErrNotExist)
}

// maxFile bounds a file that is read.
const maxFile = 1 << 20

// read returns the content of a host file, or "" if it cannot be read.
func (l *Linux) read(name string) string {
	text, _ := l.readUpTo(name, maxFile)
	return text
}

func (l *Linux) readUpTo(name string, maxBytes int64) (string, error) {
	f, err := hostFS(l.Root).Open(name)
	if err != nil {
		return "", err
	}
	defer f.Close()
	text, err := io.ReadAll(io.LimitReader(f, maxBytes))
	return strings.TrimSpace(string(text)), err
}

// glob returns the sorted names of the matching host files.
func (l *Linux) glob(pattern string) []string {
	names, _ := fs.Glob(hostFS(l.Root), pattern)
	return names
}
