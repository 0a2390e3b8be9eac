package testbed

import (
	"context"
	"embed"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
)

// guest holds the init script of the initramfs, and the files that it copies to the machine's disk.
//
//go:embed guest
var guest embed.FS

func (t *Testbed) initramfs() string { return t.state("initramfs.cpio") }

// writeInitramfs adds the guest files and the certificate to the cached part of the initramfs.
func (t *Testbed) writeInitramfs(ctx context.Context) error {
	dir, err := os.MkdirTemp(t.cfg.Dir, "initramfs-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	if err := os.CopyFS(dir, guest); err != nil {
		return err
	}
	const script = `cp -R "$1"/. .; cp "$2" files/etc/kubernetes; chmod +x init; find . | bin/busybox cpio -o -H newc >"$3"`
	return run(ctx, filepath.Join(dir, "guest"), "", "sh", "-ec", script, "sh", filepath.Join(t.cfg.Disk, "initramfs"), t.state(certFile), t.initramfs())
}

// Definition returns everything in this package that a snapshot depends on.
func Definition(kvm bool) ([]string, error) {
	all := append(hardware(kvm, 1), kernelOptions)
	err := fs.WalkDir(guest, ".", func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		text, err := guest.ReadFile(path)
		all = append(all, fmt.Sprintln(path, string(text)))
		return err
	})
	return all, err
}
