package web

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"net"
	"net/http"
	"reflect"
	"slices"
	"strings"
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
	// reviewDeadline covers both reviews, within Prometheus' scrape timeout of 10 s.
	reviewDeadline = 5 * time.Second
	// permitTTL is how long a revoked permission remains usable.
	permitTTL = time.Minute
	// scraperTTL is how long a permission to get /metrics stays usable while the API server cannot review it. The metrics
	// must be able to report that outage.
	scraperTTL = time.Hour
	// maxPermits bounds the cache, which serves a few scrapers.
	maxPermits = 256
	// These limit the reviews that unauthenticated clients can cause.
	reviewsPerSecond, reviewBurst = 5, 10
)

// access is the permission to review: either a verb on a path, or listing pods in a namespace.
type access struct{ verb, path, namespace string }

// String describes the permission.
func (a access) String() string {
	if a.namespace != "" {
		return "list pods in namespace " + a.namespace
	}
	return a.verb + " " + a.path
}

func (a access) spec(user *authenticationv1.UserInfo) authorizationv1.SubjectAccessReviewSpec {
	spec := authorizationv1.SubjectAccessReviewSpec{User: user.Username, UID: user.UID, Groups: user.Groups, Extra: make(map[string]authorizationv1.ExtraValue, len(user.Extra))}
	for k, v := range user.Extra {
		spec.Extra[k] = authorizationv1.ExtraValue(v)
	}
	if a.namespace != "" {
		spec.ResourceAttributes = &authorizationv1.ResourceAttributes{Verb: "list", Resource: "pods", Version: "v1", Namespace: a.namespace}
		return spec
	}
	spec.NonResourceAttributes = &authorizationv1.NonResourceAttributes{Verb: a.verb, Path: a.path}
	return spec
}

// reviewResult is the result of a review.
type reviewResult int

// The results. The zero value denies access.
const (
	// notReviewed means that the review failed or was inconclusive.
	notReviewed reviewResult = iota
	// unauthenticated means that the token is not authenticated.
	unauthenticated
	// forbidden means that the user lacks the permission.
	forbidden
	// permitted means that the user has the permission.
	permitted
)

// reviewer authenticates and authorizes tokens through the API server.
type reviewer struct {
	tokens typedauthenticationv1.TokenReviewInterface
	access typedauthorizationv1.SubjectAccessReviewInterface
	// permits caches only successes, so a new permission applies immediately and invalid tokens
	// cannot evict entries.
	permits *cache.LRUExpireCache
	limit   flowcontrol.RateLimiter
	// scrapers holds the permits for /metrics, for scraperTTL.
	scrapers *cache.LRUExpireCache
	// deadline bounds one review.
	deadline time.Duration
}

// permit is a cache key. It holds the token's digest, never the token.
type permit struct {
	token [sha256.Size]byte
	access
}

// newReviewer returns a reviewer with its own clients and rate limit, so that scrapes cannot delay
// fencing.
func newReviewer(cluster *rest.Config) (*reviewer, error) {
	cfg := rest.CopyConfig(cluster)
	cfg.ContentType = runtime.ContentTypeJSON
	cfg.QPS = -1
	cfg.RateLimiter = nil // review applies its own limit, which rejects instead of waiting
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
	return &reviewer{
		tokens: authentication.TokenReviews(), access: authorization.SubjectAccessReviews(),
		scrapers: cache.NewLRUExpireCache(maxPermits), permits: cache.NewLRUExpireCache(maxPermits), limit: flowcontrol.NewTokenBucketRateLimiter(reviewsPerSecond, reviewBurst),
		deadline: reviewDeadline,
	}, nil
}

// Review checks whether the token's user may access a path. An error comes with notReviewed and never
// contains the token.
func (r *reviewer) Review(ctx context.Context, token, verb, path string) (reviewResult, error) {
	return r.review(ctx, token, access{verb: verb, path: path})
}

// ReviewPods is like Review, for the permission to list pods in a namespace.
func (r *reviewer) ReviewPods(ctx context.Context, token, namespace string) (reviewResult, error) {
	return r.review(ctx, token, access{namespace: namespace})
}

// HasPermitBelow reports whether the token has a cached permit for the path, or for one below it.
func (r *reviewer) HasPermitBelow(token, path string) bool {
	digest := sha256.Sum256([]byte(token))
	return slices.ContainsFunc(r.permits.Keys(), func(key any) bool {
		p, _ := key.(permit)
		return p.token == digest && (p.path == path || strings.HasPrefix(p.path, path+"/"))
	})
}

func (r *reviewer) review(ctx context.Context, token string, q access) (reviewResult, error) {
	key := permit{token: sha256.Sum256([]byte(token)), access: q}
	if _, ok := r.permits.Get(key); ok {
		return permitted, nil
	}
	if !r.limit.TryAccept() {
		return notReviewed, fmt.Errorf("rate limit exceeded: more than %d token reviews per second", reviewsPerSecond)
	}
	answer, err := r.requestReviews(ctx, token, q)
	switch answer {
	case permitted:
		r.permits.Add(key, true, permitTTL)
		if q.path == "/metrics" {
			r.scrapers.Add(key, true, scraperTTL)
		}
	case notReviewed:
		if _, known := r.scrapers.Get(key); known && ctx.Err() == nil { // A client must not be able to cause the failure.
			return permitted, nil
		}
	default:
		r.scrapers.Remove(key)
	}
	return answer, err
}

// requestReviews has the API server review the token and the permission.
func (r *reviewer) requestReviews(ctx context.Context, token string, q access) (reviewResult, error) {
	ctx, cancel := context.WithTimeout(ctx, r.deadline)
	defer cancel()
	user, err := r.authenticate(ctx, token)
	if err != nil {
		return notReviewed, err
	}
	if user == nil {
		return unauthenticated, nil
	}
	allowed, err := r.authorize(ctx, user, q)
	if err != nil {
		return notReviewed, err
	}
	if !allowed {
		return forbidden, nil
	}
	return permitted, nil
}

// authenticate returns the token's user, or nil if the token is invalid.
func (r *reviewer) authenticate(ctx context.Context, token string) (*authenticationv1.UserInfo, error) {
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

// authorize reports whether the user has the permission.
func (r *reviewer) authorize(ctx context.Context, user *authenticationv1.UserInfo, q access) (bool, error) {
	sent := q.spec(user)
	review, err := r.access.Create(ctx, &authorizationv1.SubjectAccessReview{Spec: sent}, metav1.CreateOptions{})
	if err != nil {
		return false, fmt.Errorf("review the permission to %s: %w", q, sanitize(ctx, err))
	}
	// The API server echoes the request. A response to any other request is an error.
	echoed := review.Spec
	if echoed.User != sent.User || !reflect.DeepEqual(echoed.NonResourceAttributes, sent.NonResourceAttributes) || !reflect.DeepEqual(echoed.ResourceAttributes, sent.ResourceAttributes) {
		return false, fmt.Errorf("review the permission to %s: the API server's response is for a different request", q)
	}
	return review.Status.Allowed && !review.Status.Denied, nil
}

// sanitize replaces an error's text, because a server or proxy may echo the token in it.
func sanitize(ctx context.Context, err error) error {
	var (
		status apierrors.APIStatus
		dial   *net.OpError
	)
	switch {
	case ctx.Err() != nil || errors.Is(err, context.DeadlineExceeded):
		return errors.New("the API server did not respond in time")
	case apierrors.IsForbidden(err):
		return errors.New("nodefence lacks permission to create reviews; upgrade the Helm release or, without Helm, upgrade all of nodefence's manifests")
	case errors.As(err, &status) && status.Status().Code != 0:
		code := int(status.Status().Code)
		return fmt.Errorf("the API server responded with status %d %s", code, http.StatusText(code))
	case errors.As(err, &dial):
		return dial
	}
	return errors.New("the API server's response cannot be decoded")
}
