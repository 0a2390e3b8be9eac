package embedded

import (
	"fmt"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/duration"
	"k8s.io/client-go/util/jsonpath"
	"sigs.k8s.io/yaml"

	"github.com/nodefence/nodefence/config"
	"github.com/nodefence/nodefence/test/internal/apistore"
)

// column is a printer column of a CustomResourceDefinition.
type column struct{ Name, Type, JSONPath string }

// format returns the cell for a value.
func (c column) format(value string) string {
	if at, err := time.Parse(time.RFC3339, value); c.Type == "date" && err == nil {
		return duration.HumanDuration(time.Since(at))
	}
	return value
}

// newTable returns custom resources as the table that the web pages read. As in
// apiextensions-apiserver v0.37, a cell is the first match of its column's path, and a date becomes an age. Unlike
// there, every cell is a string.
func newTable(r schema.GroupVersionResource, all []apistore.Object) (*metav1.Table, error) {
	columns, err := columnsOf(r)
	if err != nil {
		return nil, err
	}
	t := &metav1.Table{TypeMeta: metav1.TypeMeta{APIVersion: "meta.k8s.io/v1", Kind: "Table"}, Rows: make([]metav1.TableRow, len(all))}
	for _, c := range columns {
		t.ColumnDefinitions = append(t.ColumnDefinitions, metav1.TableColumnDefinition{Name: c.Name, Type: "string"})
		path := jsonpath.New(c.Name).AllowMissingKeys(true)
		if err := path.Parse("{" + c.JSONPath + "}"); err != nil {
			return nil, fmt.Errorf("column %s of %s: %w", c.Name, r.Resource, err)
		}
		for i, o := range all {
			var cell any
			if found, err := path.FindResults(o.(*unstructured.Unstructured).Object); err == nil && len(found) > 0 && len(found[0]) > 0 {
				cell = c.format(fmt.Sprint(found[0][0].Interface()))
			}
			t.Rows[i].Cells = append(t.Rows[i].Cells, cell)
		}
	}
	return t, nil
}

// columnsOf returns the columns of a resource, from the CRD that nodefence ships.
func columnsOf(r schema.GroupVersionResource) ([]column, error) {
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
	columns := []column{{Name: "Name", JSONPath: ".metadata.name"}}
	for _, v := range crd.Spec.Versions {
		if v.Name == r.Version {
			columns = append(columns, v.AdditionalPrinterColumns...)
		}
	}
	return columns, nil
}
