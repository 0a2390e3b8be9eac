// Package ec2api is a fake of the parts of Amazon EC2's query API that fencing needs. It describes, stops and starts
// instances, and verifies Signature Version 4. Tests inject faults with Server.Intercept.
//
// It follows API version 2016-11-15 (https://docs.aws.amazon.com/AWSEC2/latest/APIReference/Query-Requests.html), as
// modelled in github.com/aws/aws-sdk-go-v2/service/ec2 v1.344.3. Server.EnforceLimits turns on the request and resource buckets
// of each action and region (https://docs.aws.amazon.com/ec2/latest/devguide/ec2-api-throttling.html, unversioned).
package ec2api

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"io"
	"net"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"

	"github.com/nodefence/nodefence/test/lab/internal/endpoint"
	"github.com/nodefence/nodefence/test/lab/internal/quota"
)

// Account is the default owner of instances.
const Account = "123456789012"

// Key is an access key.
type Key struct {
	ID, Secret string
	// ReadOnly keys may only describe instances.
	ReadOnly bool
	// NoTypes keys may not describe instance types.
	NoTypes bool
}

// Call is one parsed request.
type Call struct {
	Action, Region, KeyID string
	Form                  url.Values
	// IDs are the instances that it names.
	IDs []string
	// Code is the response's error code. It is empty if the call succeeded or an interceptor responded.
	Code string
}

// DryRun reports whether the call is a dry run.
func (c Call) DryRun() bool { return c.Form.Get("DryRun") == "true" }

// Server is an EC2 API on loopback, the same for all regions.
type Server struct {
	quota.Limits
	endpoint.Endpoint[Call]
	keys []Key

	mu        sync.Mutex
	instances map[string]*Instance
	pages     int
}

// Start starts a server that knows these keys.
func Start(keys ...Key) *Server { return StartOn(nil, keys...) }

// StartOn is like Start, but serves on l unless that is nil.
func StartOn(l net.Listener, keys ...Key) *Server {
	s := &Server{keys: keys, instances: map[string]*Instance{}}
	s.ListenOn(l, s)
	return s
}

// Put adds an instance, or replaces it.
func (s *Server) Put(i Instance) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if i.Account == "" {
		i.Account = Account
	}
	s.instances[i.ID] = &i
}

// Delete removes an instance, as EC2 does some time after its termination.
func (s *Server) Delete(id string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.instances, id)
}

// Get returns an instance's real state.
func (s *Server) Get(id string) Instance {
	s.mu.Lock()
	defer s.mu.Unlock()
	if i := s.instances[id]; i != nil {
		return *i
	}
	return Instance{}
}

// Paged makes DescribeInstances return one page per instance, each after an empty page.
func (s *Server) Paged() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.pages = 1
}

// ServeHTTP handles one call.
func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body)
	if err != nil {
		return
	}
	form, _ := url.ParseQuery(string(body))
	c := Call{Action: form.Get("Action"), Form: form, IDs: instanceIDs(form)}
	key, fault := s.signer(r, body, &c)
	index, handled := s.Receive(w, r, c, true)
	if handled {
		return
	}
	if fault == nil {
		var answer any
		answer, fault = s.answer(c, key)
		if fault == nil {
			write(w, http.StatusOK, answer)
			return
		}
	}
	c.Code = fault.Code
	s.Amend(index, c)
	WriteError(w, fault.status, fault.Code, fault.Message)
}

func instanceIDs(form url.Values) (ids []string) {
	for name, values := range form {
		if strings.HasPrefix(name, "InstanceId.") {
			ids = append(ids, values...)
		}
	}
	slices.Sort(ids)
	return ids
}

var authorization = regexp.MustCompile(`^AWS4-HMAC-SHA256 Credential=([^/]+)/[0-9]{8}/([^/]+)/ec2/aws4_request, SignedHeaders=([^,]+), Signature=`)

// signer returns the key that signed the request, and verifies the signature by recomputing it.
func (s *Server) signer(r *http.Request, body []byte, c *Call) (Key, *fault) {
	got := r.Header.Get("Authorization")
	m := authorization.FindStringSubmatch(got)
	if m == nil {
		return Key{}, &fault{http.StatusBadRequest, "MissingAuthenticationToken", "Request is missing Authentication Token"}
	}
	c.KeyID = m[1]
	c.Region = m[2]
	i := slices.IndexFunc(s.keys, func(k Key) bool { return k.ID == c.KeyID })
	if i < 0 {
		return Key{}, &fault{http.StatusUnauthorized, "AuthFailure", "AWS was not able to validate the provided access credentials"}
	}
	key := s.keys[i]
	again, err := http.NewRequestWithContext(r.Context(), r.Method, s.URL()+r.URL.RequestURI(), bytes.NewReader(body))
	if err != nil {
		return Key{}, &fault{http.StatusBadRequest, "MalformedQueryString", err.Error()}
	}
	again.Host = r.Host
	for _, name := range strings.Split(m[3], ";") {
		if name != "host" && name != "content-length" {
			again.Header[http.CanonicalHeaderKey(name)] = r.Header.Values(name)
		}
	}
	at, _ := time.Parse("20060102T150405Z", r.Header.Get("X-Amz-Date")) // an invalid date fails the signature check
	hash := sha256.Sum256(body)
	err = v4.NewSigner().SignHTTP(r.Context(), aws.Credentials{AccessKeyID: key.ID, SecretAccessKey: key.Secret},
		again, hex.EncodeToString(hash[:]), "ec2", c.Region, at)
	if err != nil || again.Header.Get("Authorization") != got {
		return Key{}, &fault{http.StatusForbidden, "SignatureDoesNotMatch", "The request signature we calculated does not match the signature you provided."}
	}
	return key, nil
}
