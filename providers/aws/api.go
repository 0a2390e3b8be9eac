package aws

import (
	"bytes"
	"context"
	"io"
	"net/http"
	"sync"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/aws/middleware"
	"github.com/aws/aws-sdk-go-v2/aws/ratelimit"
	"github.com/aws/aws-sdk-go-v2/aws/retry"
	awshttp "github.com/aws/aws-sdk-go-v2/aws/transport/http"
	"github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/service/ec2"
	"github.com/aws/smithy-go/logging"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
)

const (
	// mostIDs is how many instances one call asks for. EC2 takes 1,000
	// (https://docs.aws.amazon.com/ec2/latest/devguide/ec2-api-pagination.html); fewer
	// keep the answer small and quick.
	maxBatch = 200
	// mostPages bounds an answer in parts; EC2 gives one for instances asked by ID.
	maxPages = 20
	// maxBody bounds one answer: an instance has some 10 kB.
	maxBody = 16 << 20
	// burst is how many calls may be made at once.
	burst = 20
)

// access is who asks, and where. Questions of one access go into one call. Zones are kept
// apart because a call fails as a whole while one of the zones that it asks about is
// disturbed (https://docs.aws.amazon.com/AWSEC2/latest/APIReference/API_DescribeInstances.html),
// and that is when the others' machines have to be read.
type access struct {
	region, zone string
	creds        providers.Credentials
}

// api makes the calls. It keeps the SDK's client out of interfaces (a paginator is one):
// only so can the linker leave out what is never called, which is nearly all of it.
type api struct {
	opts options
	http *awshttp.BuildableClient
	// login is for where the credentials come from, such as STS.
	login       *awshttp.BuildableClient
	now         func() time.Time
	budget      *providers.Budget
	launchTimes launchTimes

	mu   sync.Mutex
	base *aws.Config
}

// client gives the SDK's client for an access. Making one costs next to nothing.
func (a *api) client(ctx context.Context, acc access, asked *time.Time) (*ec2.Client, error) {
	cfg, err := a.config(ctx, acc.region)
	if err != nil {
		return nil, providers.Problemf(fencing.Misconfigured, "cannot use the AWS configuration in the environment: %v", err)
	}
	if acc.creds != (providers.Credentials{}) {
		cfg.Credentials = credentials.NewStaticCredentialsProvider(acc.creds.Username, acc.creds.Password, "")
	} else if _, err := cfg.Credentials.Retrieve(ctx); err != nil {
		kind, _ := providers.ExplainHTTP(err)
		if kind == fencing.Failed {
			kind = fencing.Unauthorized
		}
		return nil, providers.Problemf(kind, "no AWS credentials found: assign a role to the pod's ServiceAccount, or configure a Secret for the provider: %v", err)
	}
	return ec2.NewFromConfig(cfg, func(o *ec2.Options) {
		o.Region = acc.region
		o.HTTPClient = stamping{a.http, a.now, asked}
		o.Retryer = retryConnection
		if a.opts.Endpoint != "" {
			o.BaseEndpoint = &a.opts.Endpoint
		}
	}), nil
}

// config reads what the environment says: the chain of credentials, FIPS and dual-stack
// endpoints. The credentials themselves are fetched, kept and renewed by the SDK.
func (a *api) config(ctx context.Context, region string) (aws.Config, error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.base == nil {
		cfg, err := config.LoadDefaultConfig(ctx, config.WithDefaultRegion(region), config.WithLogger(logging.Nop{}), config.WithHTTPClient(a.login))
		if err != nil {
			return aws.Config{}, err
		}
		a.base = &cfg
	}
	return a.base.Copy(), nil
}

// onceMore asks again at once when the connection failed. What EC2 answers stands: the
// next reading is the next attempt.
var retryConnection = retry.NewStandard(func(o *retry.StandardOptions) {
	o.MaxAttempts = 2
	o.RateLimiter = ratelimit.None
	o.Backoff = retry.BackoffDelayerFunc(func(int, error) (time.Duration, error) { return 50 * time.Millisecond, nil })
	o.Retryables = []retry.IsErrorRetryable{retry.NoRetryCanceledError{}, retry.RetryableConnectionError{}}
})

// describe asks for instances, all of one zone.
func (a *api) describe(ctx context.Context, acc access, ids []string) (map[string]instance, error) {
	const op = "DescribeInstances"
	if err := a.budget.Take(ctx, acc.account()); err != nil {
		return nil, err
	}
	var asked time.Time
	c, err := a.client(ctx, acc, &asked)
	if err != nil {
		return nil, err
	}
	found := map[string]instance{}
	in := &ec2.DescribeInstancesInput{InstanceIds: ids}
	var first time.Time // later pages may be as old as the first
	for range maxPages {
		out, err := c.DescribeInstances(ctx, in)
		if err != nil {
			return nil, a.failed(ctx, op, err, acc)
		}
		if first.IsZero() {
			first = asked
		}
		if _, ok := middleware.GetRequestIDMetadata(out.ResultMetadata); !ok {
			// To the SDK a log-in page is an answer without instances.
			return nil, providers.Problemf(fencing.Malformed, "%s: the response has no request ID, so it came from a proxy and not from EC2", op)
		}
		for _, r := range out.Reservations {
			for _, i := range r.Instances {
				one := parseInstance(i, aws.ToString(r.OwnerId))
				one.askedAt, one.answeredAt = first, a.now()
				if _, twice := found[one.id]; twice {
					return nil, providers.Problemf(fencing.Malformed, "%s: the response lists %s twice", op, one.id)
				}
				found[one.id] = a.launchTimes.markStale(one)
			}
		}
		in.NextToken = out.NextToken
		if aws.ToString(in.NextToken) == "" {
			return found, nil
		}
	}
	return nil, providers.Problemf(fencing.Malformed, "%s: the response has more than %d pages", op, maxPages)
}

// stop stops an instance as fast as EC2 can: SkipOsShutdown leaves out the guest's own
// shutdown, which may hang, and Force ends a stop that is stuck. With dryRun, EC2 only
// says whether it would (https://docs.aws.amazon.com/AWSEC2/latest/APIReference/API_StopInstances.html).
func (a *api) stop(ctx context.Context, acc access, id string, dryRun bool) error {
	c, err := a.client(ctx, acc, new(time.Time))
	if err != nil {
		return err
	}
	_, err = c.StopInstances(ctx, &ec2.StopInstancesInput{
		InstanceIds: []string{id}, Force: aws.Bool(true), SkipOsShutdown: aws.Bool(true), DryRun: aws.Bool(dryRun),
	}, noRetry)
	return a.failed(ctx, "StopInstances", err, acc)
}

// once is for commands: one whose answer was lost may have been carried out, and sent
// again it could hit a machine that somebody has just started.
func noRetry(o *ec2.Options) { o.Retryer = aws.NopRetryer{} }

// failed explains an error, and leaves a throttled account in peace.
func (a *api) failed(ctx context.Context, op string, err error, acc access) error {
	if err == nil {
		return nil
	}
	if ctx.Err() != nil {
		return ctx.Err() // what the deadline cuts off looks like half an answer
	}
	p := explain(op, err, acc.creds.Password, a.now())
	if p.Kind == fencing.Busy && p.RetryAfter > 0 {
		a.budget.Rest(acc.account(), p.RetryAfter)
	}
	return p
}

// account is by what EC2 counts calls: access key and region
// (https://docs.aws.amazon.com/ec2/latest/devguide/ec2-api-throttling.html).
func (acc access) account() string { return acc.region + " " + acc.creds.Username }

// stamping notes when the request was sent that was answered, and bounds the answer.
type stamping struct {
	to  *awshttp.BuildableClient
	now func() time.Time
	at  *time.Time
}

// Do sends one request; the SDK calls it for each attempt. It closes the request's body as
// soon as the answer begins. Where the transport has not come to the body's end by then,
// that ends the connection in the middle of the answer: so it gets a copy.
func (s stamping) Do(r *http.Request) (*http.Response, error) {
	if r.Body != nil {
		body, err := io.ReadAll(r.Body)
		if err != nil {
			return nil, err
		}
		r = r.WithContext(r.Context())
		r.Body = io.NopCloser(bytes.NewReader(body))
	}
	*s.at = s.now()
	resp, err := s.to.Do(r)
	if err == nil {
		resp.Body = http.MaxBytesReader(nil, resp.Body, maxBody)
	}
	return resp, err
}
