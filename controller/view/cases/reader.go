package cases

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"golang.org/x/sync/errgroup"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/kubernetes/scheme"
	"k8s.io/client-go/rest"

	"github.com/nodefence/nodefence/config/v1alpha1"
)

const maxConcurrentGets = 16

// Reader reads cases and machines from the API server.
type Reader struct{ api rest.Interface }

// NewReader returns a Reader that uses the rate limits of cluster.
func NewReader(cluster *rest.Config) (*Reader, error) {
	cfg := rest.CopyConfig(cluster)
	cfg.APIPath = "/apis"
	cfg.GroupVersion = &v1alpha1.GroupVersion
	cfg.NegotiatedSerializer = scheme.Codecs.WithoutConversion()
	cfg.ContentType = runtime.ContentTypeJSON
	api, err := rest.RESTClientFor(cfg)
	if err != nil {
		return nil, fmt.Errorf("create a client for cases: %w", err)
	}
	return &Reader{api}, nil
}

// errUnreadable marks a case that exists but is damaged or from a later version.
var errUnreadable = errors.New("the object cannot be decoded")

// Get reads one case in full.
func (r *Reader) Get(ctx context.Context, name string) (*v1alpha1.FencingCase, error) {
	body, err := bodyOf(r.api.Get().Resource(v1alpha1.FencingCases.Resource).Name(name).Do(ctx))
	if err != nil {
		return nil, fmt.Errorf("read case %s: %w", name, err)
	}
	fc := &v1alpha1.FencingCase{}
	if err := json.Unmarshal(body, fc); err != nil {
		return nil, fmt.Errorf("read case %s: %w: %w", name, errUnreadable, err)
	}
	return fc, nil
}

// bodyOf returns the response body, or the API server's error message, which Raw omits.
func bodyOf(result rest.Result) ([]byte, error) {
	err := result.Error()
	if err != nil {
		return nil, err
	}
	return result.Raw()
}

// GetEach reads the rows' cases in full, in order. A deleted or undecodable case is nil and does not
// fail the others.
func (r *Reader) GetEach(ctx context.Context, rows []Row) ([]*v1alpha1.FencingCase, error) {
	read := make([]*v1alpha1.FencingCase, len(rows))
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(maxConcurrentGets)
	for i := range rows {
		g.Go(func() error {
			fc, err := r.Get(ctx, rows[i].Name)
			if apierrors.IsNotFound(err) || errors.Is(err, errUnreadable) {
				return nil
			}
			read[i] = fc
			return err
		})
	}
	return read, g.Wait()
}
