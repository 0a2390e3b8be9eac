package deploy

import (
	"io/fs"
	"log"
	"os"
	"path/filepath"
	"testing"
)

// config is a symlink to the repository's config directory. The test cache tracks only files inside this module, so
// the tests must read everything through the link.
const config = "testdata/config"

func TestMain(m *testing.M) {
	err := fs.WalkDir(os.DirFS(config), ".", func(path string, _ fs.DirEntry, err error) error {
		if err == nil {
			_, err = os.Stat(filepath.Join(config, path))
		}
		return err
	})
	if err != nil {
		log.Fatal(err)
	}
	os.Exit(m.Run())
}
