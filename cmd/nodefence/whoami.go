package main

import (
	"context"
	"encoding/json"
	"fmt"

	authenticationv1 "k8s.io/api/authentication/v1"
	"k8s.io/apimachinery/pkg/runtime"
)

// whoAmI is the name by which the API server knows us (SelfSubjectReview, since
// Kubernetes 1.28).
func (c *cluster) whoAmI(ctx context.Context) (string, error) {
	body, err := c.api.core.RESTClient().Post().AbsPath("/apis/authentication.k8s.io/v1/selfsubjectreviews").
		SetHeader("Content-Type", runtime.ContentTypeJSON).SetHeader("Accept", runtime.ContentTypeJSON).
		Body([]byte(`{"apiVersion":"authentication.k8s.io/v1","kind":"SelfSubjectReview"}`)).Do(ctx).Raw()
	if err != nil {
		return "", err
	}
	var review authenticationv1.SelfSubjectReview
	if err := json.Unmarshal(body, &review); err != nil {
		return "", fmt.Errorf("the response is not a SelfSubjectReview: %w", err)
	}
	if review.Status.UserInfo.Username == "" {
		return "", fmt.Errorf("the response has no user name")
	}
	return review.Status.UserInfo.Username, nil
}
