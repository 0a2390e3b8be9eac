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

// atOnce is how many cases are asked for at a time.
const maxConcurrentGets = 16

// Reader asks the API server.
type Reader struct{ api rest.Interface }

// NewReader makes a reader that keeps to the configuration's limits of calls.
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

// errUnreadable is the cause when a case is there, and a later version has written it, or somebody has broken it.
var errUnreadable = errors.New("the object cannot be decoded")

// Get reads one case whole.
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

// bodyOf gives an answer, or the error as the API server words it, which Raw alone leaves out.
func bodyOf(result rest.Result) ([]byte, error) {
	err := result.Error()
	if err != nil {
		return nil, err
	}
	return result.Raw()
}

// Each reads the cases of some rows whole, and gives them in the same order. One that was deleted meanwhile, or that
// cannot be read, is nil: it hides no other.
func (r *Reader) Each(ctx context.Context, rows []Row) ([]*v1alpha1.FencingCase, error) {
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
