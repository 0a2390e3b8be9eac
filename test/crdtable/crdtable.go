// Package crdtable formats nodefence's custom resources as an API server's tables, with the columns of the shipped CRDs.
//
// The package is not under test/internal, because tests outside of test import it.
package crdtable

import (
	"fmt"
	"sync"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/duration"
	"k8s.io/client-go/util/jsonpath"
	"sigs.k8s.io/yaml"

	"github.com/nodefence/nodefence/config"
)

// New returns the table of a resource's objects, which may be typed or unstructured. As in apiextensions-apiserver v0.37, a cell
// is the first match of its column's path, and a date becomes an age. Unlike there, every cell is a string or nil, and a row never
// includes its object.
func New[T runtime.Object](r schema.GroupVersionResource, objects []T) (*metav1.Table, error) {
	columns, err := columnsOf(r)
	if err != nil {
		return nil, err
	}
	t := &metav1.Table{TypeMeta: metav1.TypeMeta{APIVersion: "meta.k8s.io/v1", Kind: "Table"}, Rows: make([]metav1.TableRow, len(objects))}
	contents := make([]map[string]any, len(objects))
	for i, o := range objects {
		if contents[i], err = runtime.DefaultUnstructuredConverter.ToUnstructured(o); err != nil {
			return nil, fmt.Errorf("row %d of %s: %w", i, r.Resource, err)
		}
	}
	for _, c := range columns {
		t.ColumnDefinitions = append(t.ColumnDefinitions, metav1.TableColumnDefinition{Name: c.Name, Type: c.Type, Priority: c.Priority})
		path := jsonpath.New(c.Name).AllowMissingKeys(true) // It cannot be cached, because it is not safe for concurrent use.
		if err := path.Parse("{" + c.JSONPath + "}"); err != nil {
			return nil, fmt.Errorf("column %s of %s: %w", c.Name, r.Resource, err)
		}
		for i, content := range contents {
			var cell any
			if found, err := path.FindResults(content); err == nil && len(found) > 0 && len(found[0]) > 0 && found[0][0].Interface() != nil {
				cell = c.format(fmt.Sprint(found[0][0].Interface()))
			}
			t.Rows[i].Cells = append(t.Rows[i].Cells, cell)
		}
	}
	return t, nil
}

// column is a printer column of a CustomResourceDefinition.
type column struct {
	Name, Type, JSONPath string
	Priority             int32
}

// format returns the cell for a value.
func (c column) format(value string) string {
	if at, err := time.Parse(time.RFC3339, value); c.Type == "date" && err == nil {
		return duration.HumanDuration(time.Since(at))
	}
	return value
}

// parsed caches the results of columnsOf, because a CRD is slow to parse.
var parsed sync.Map

// columnsOf returns the columns of a resource.
func columnsOf(r schema.GroupVersionResource) ([]column, error) {
	if columns, found := parsed.Load(r); found {
		return columns.([]column), nil
	}
	manifest, err := config.Manifests.ReadFile("crd/" + r.Group + "_" + r.Resource + ".yaml")
	if err != nil {
		return nil, apierrors.NewBadRequest("only nodefence's own resources are available as tables")
	}
	var crd struct {
		Spec struct {
			Versions []struct {
				Name                     string
				AdditionalPrinterColumns []column
			}
		}
	}
	if err := yaml.Unmarshal(manifest, &crd); err != nil {
		return nil, fmt.Errorf("the CRD of %s: %w", r.Resource, err)
	}
	columns := []column{{Name: "Name", Type: "string", JSONPath: ".metadata.name"}}
	for _, v := range crd.Spec.Versions {
		if v.Name == r.Version {
			columns = append(columns, v.AdditionalPrinterColumns...)
		}
	}
	parsed.Store(r, columns)
	return columns, nil
}
