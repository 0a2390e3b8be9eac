package main

import (
	"context"
	"path/filepath"
	"strconv"
	"strings"

	"helm.sh/helm/v4/pkg/chart/common"
	"helm.sh/helm/v4/pkg/chart/v2/loader"
	chartutil "helm.sh/helm/v4/pkg/chart/v2/util"
)

// chart packs the chart like `helm package`, but with the same time for all files.
func (r *release) chart(context.Context, string) error {
	c, err := loader.LoadDir(filepath.Join(r.root, "config", "chart"))
	if err != nil {
		return err
	}
	c.Metadata.Version, c.Metadata.AppVersion = strings.TrimPrefix(r.version, "v"), r.version
	c.Metadata.Annotations["nodefence.io/image-published"] = strconv.FormatBool(r.published())
	c.ModTime, c.SchemaModTime = r.at, r.at
	for _, files := range [][]*common.File{c.Raw, c.Templates, c.Files} {
		for _, f := range files {
			f.ModTime = r.at
		}
	}
	_, err = chartutil.Save(c, r.out)
	return err
}
