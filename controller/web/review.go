package web

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"net"
	"net/http"
	"reflect"
	"time"

	authenticationv1 "k8s.io/api/authentication/v1"
	authorizationv1 "k8s.io/api/authorization/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/cache"
	typedauthenticationv1 "k8s.io/client-go/kubernetes/typed/authentication/v1"
	typedauthorizationv1 "k8s.io/client-go/kubernetes/typed/authorization/v1"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/util/flowcontrol"
)

const (
	// reviewDeadline is for both questions together: a Prometheus waits 10 s for its
	// whole scrape.
	reviewDeadline = 5 * time.Second
	// permitLasts is how long a withdrawn right may still be used.
	permitTTL = time.Minute
	// mostPermits bounds the memory; there are a few scrapers.
	maxPermits = 256
	// reviewsPerSecond and reviewsAtOnce bound what strangers can make us ask.
	reviewsPerSecond, reviewBurst = 5, 10
)

// question is what the API server is asked about the owner of a token: may they see a page, or list the pods of a
// namespace? It is one of the two.
type access struct{ verb, path, namespace string }

// String names what is asked for.
func (q access) String() string {
	if q.namespace != "" {
		return "list pods in namespace " + q.namespace
	}
	return q.verb + " " + q.path
}

func (q access) spec(user *authenticationv1.UserInfo) authorizationv1.SubjectAccessReviewSpec {
	spec := authorizationv1.SubjectAccessReviewSpec{User: user.Username, UID: user.UID, Groups: user.Groups, Extra: make(map[string]authorizationv1.ExtraValue, len(user.Extra))}
	for k, v := range user.Extra {
		spec.Extra[k] = authorizationv1.ExtraValue(v)
	}
	if q.namespace != "" {
		spec.ResourceAttributes = &authorizationv1.ResourceAttributes{Verb: "list", Resource: "pods", Version: "v1", Namespace: q.namespace}
		return spec
	}
	spec.NonResourceAttributes = &authorizationv1.NonResourceAttributes{Verb: q.verb, Path: q.path}
	return spec
}

// Answer is what the API server says of a token and a page.
type Answer int

// The answers. The zero value lets nobody in.
const (
	// NotAsked is when the API server could not be asked, or gave no clear answer.
	NotAsked Answer = iota
	// Unknown is for a token that belongs to nobody.
	Unknown
	// Forbidden is for somebody who may not see the page.
	Forbidden
	// Permitted is for somebody who may.
	Permitted
)

// Reviewer asks the API server who a token belongs to and whether they may see a page.
type Reviewer struct {
	tokens typedauthenticationv1.TokenReviewInterface
	access typedauthorizationv1.SubjectAccessReviewInterface
	// permits holds only who was let in. A refusal is asked anew each time: a right that
	// was just given is in force at once, and strangers can push nobody out.
	permits *cache.LRUExpireCache
	limit   flowcontrol.RateLimiter
	// deadline is for one review.
	deadline time.Duration
}

// permit is what the owner of a token may do, with the token's digest: the memory holds no token.
type permit struct {
	token [sha256.Size]byte
	access
}

// NewReviewer makes a reviewer with clients and a limit of its own, so that no storm of
// scrapes uses up the calls by which nodes are fenced.
func NewReviewer(cluster *rest.Config) (*Reviewer, error) {
	cfg := rest.CopyConfig(cluster)
	cfg.ContentType = runtime.ContentTypeJSON
	cfg.QPS = -1
	cfg.RateLimiter = nil // Review has the limit: who is beyond it does not wait
	client, err := rest.HTTPClientFor(cfg)
	if err != nil {
		return nil, fmt.Errorf("create a client for reviews: %w", err)
	}
	authentication, err := typedauthenticationv1.NewForConfigAndClient(cfg, client)
	if err != nil {
		return nil, fmt.Errorf("create a client for token reviews: %w", err)
	}
	authorization, err := typedauthorizationv1.NewForConfigAndClient(cfg, client)
	if err != nil {
		return nil, fmt.Errorf("create a client for access reviews: %w", err)
	}
	return &Reviewer{
		tokens: authentication.TokenReviews(), access: authorization.SubjectAccessReviews(),
		permits: cache.NewLRUExpireCache(maxPermits), limit: flowcontrol.NewTokenBucketRateLimiter(reviewsPerSecond, reviewBurst),
		deadline: reviewDeadline,
	}, nil
}

// Review tells whether whoever has the token may see a page. An error comes with the
// answer NotAsked, and never holds the token.
func (r *Reviewer) Review(ctx context.Context, token, verb, path string) (Answer, error) {
	return r.review(ctx, token, access{verb: verb, path: path})
}

// ReviewPods tells in the same way whether they may list the pods of a namespace.
func (r *Reviewer) ReviewPods(ctx context.Context, token, namespace string) (Answer, error) {
	return r.review(ctx, token, access{namespace: namespace})
}

func (r *Reviewer) review(ctx context.Context, token string, q access) (Answer, error) {
	key := permit{token: sha256.Sum256([]byte(token)), access: q}
	if _, ok := r.permits.Get(key); ok {
		return Permitted, nil
	}
	if !r.limit.TryAccept() {
		return NotAsked, fmt.Errorf("rate limit exceeded: more than %d token reviews per second", reviewsPerSecond)
	}
	ctx, cancel := context.WithTimeout(ctx, r.deadline)
	defer cancel()
	user, err := r.authenticate(ctx, token)
	if err != nil || user == nil {
		return Unknown.unless(err), err
	}
	allowed, err := r.authorize(ctx, user, q)
	if err != nil || !allowed {
		return Forbidden.unless(err), err
	}
	r.permits.Add(key, true, permitTTL)
	return Permitted, nil
}

func (a Answer) unless(err error) Answer {
	if err != nil {
		return NotAsked
	}
	return a
}

// whose gives the token's user; nil when it belongs to nobody.
func (r *Reviewer) authenticate(ctx context.Context, token string) (*authenticationv1.UserInfo, error) {
	review, err := r.tokens.Create(ctx, &authenticationv1.TokenReview{Spec: authenticationv1.TokenReviewSpec{Token: token}}, metav1.CreateOptions{})
	switch {
	case err != nil:
		return nil, fmt.Errorf("review the token: %w", sanitize(ctx, err))
	case !review.Status.Authenticated:
		return nil, nil
	case review.Status.User.Username == "":
		return nil, errors.New("review the token: the API server authenticated it but returned no user name")
	}
	return &review.Status.User, nil
}

// may tells whether the user may do what is asked.
func (r *Reviewer) authorize(ctx context.Context, user *authenticationv1.UserInfo, q access) (bool, error) {
	sent := q.spec(user)
	review, err := r.access.Create(ctx, &authorizationv1.SubjectAccessReview{Spec: sent}, metav1.CreateOptions{})
	if err != nil {
		return false, fmt.Errorf("review the permission to %s: %w", q, sanitize(ctx, err))
	}
	// The API server repeats the question. An answer to another one is none.
	echoed := review.Spec
	if echoed.User != sent.User || !reflect.DeepEqual(echoed.NonResourceAttributes, sent.NonResourceAttributes) || !reflect.DeepEqual(echoed.ResourceAttributes, sent.ResourceAttributes) {
		return false, fmt.Errorf("review the permission to %s: the API server's response is for a different request", q)
	}
	return review.Status.Allowed && !review.Status.Denied, nil
}

// inOurWords says what went wrong in our own words: what a server, or something in
// its place, answers may repeat the token that it was sent.
func sanitize(ctx context.Context, err error) error {
	var (
		status apierrors.APIStatus
		dial   *net.OpError
	)
	switch {
	case ctx.Err() != nil || errors.Is(err, context.DeadlineExceeded):
		return errors.New("the API server did not respond in time")
	case apierrors.IsForbidden(err):
		return errors.New("nodefence lacks permission to create reviews; apply config/rbac/rbac.yaml")
	case errors.As(err, &status) && status.Status().Code != 0:
		code := int(status.Status().Code)
		return fmt.Errorf("the API server responded with status %d %s", code, http.StatusText(code))
	case errors.As(err, &dial):
		return dial
	}
	return errors.New("the API server's response cannot be decoded")
}
