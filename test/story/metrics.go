package story

import (
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"

	"github.com/nodefence/nodefence/test/controlplane"
)

// Metrics scrapes the controller's metrics.
func (w *World) Metrics(ctx context.Context) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, w.MetricsURL(), nil)
	if err != nil {
		return "", err
	}
	res, err := http.DefaultClient.Do(req)
	if err != nil {
		return "", err
	}
	defer res.Body.Close()
	body, err := io.ReadAll(io.LimitReader(res.Body, 10<<20))
	if err == nil && res.StatusCode != http.StatusOK {
		err = failf("GET %s: got status %s, want 200", w.MetricsURL(), res.Status)
	}
	return string(body), err
}

// expectMetric checks that the metrics contain the line.
func (w *World) expectMetric(ctx context.Context, line string) error {
	text, err := w.Metrics(ctx)
	if err == nil && !strings.Contains(text, "\n"+line+"\n") {
		err = failf("the metrics have no line %s", line)
	}
	return err
}

// GuardedMetrics starts a second controller that listens on all addresses, as in a pod. It checks that only clients
// that the API server authorizes for /metrics can scrape it.
func GuardedMetrics(ctx context.Context, w *World) error {
	address, err := w.reserveAddress()
	if err != nil {
		return err
	}
	port := strings.TrimPrefix(address, "127.0.0.1")
	p, err := controlplane.StartProcess(w.Cluster.Dir, "second", nil, w.binary, "controller", "--config", w.configFile(),
		"--kubeconfig", filepath.Join(w.Cluster.Dir, "nodefence.kubeconfig"), "--namespace", namespace, "--identity", "second", "--listen", port)
	if err != nil {
		return err
	}
	defer p.Kill()
	const scraper = "prometheus"
	if _, err := w.Cluster.Admin.CoreV1().ServiceAccounts(namespace).Create(ctx, &corev1.ServiceAccount{ObjectMeta: metav1.ObjectMeta{Name: scraper}}, metav1.CreateOptions{}); err != nil {
		return err
	}
	account, err := w.Cluster.ServiceAccountConfig(ctx, namespace, scraper)
	if err != nil {
		return err
	}
	base := "https://" + address
	for _, a := range []struct {
		path, token string
		want        int
	}{
		{"/readyz", "", http.StatusOK},
		{"/metrics", "", http.StatusUnauthorized},
		{"/metrics", "made-up", http.StatusUnauthorized},
		{"/metrics", account.BearerToken, http.StatusForbidden},
	} {
		if err := awaitStatus(ctx, base+a.path, a.token, a.want); err != nil {
			return err
		}
	}
	_, err = w.Cluster.Admin.RbacV1().ClusterRoleBindings().Create(ctx, &rbacv1.ClusterRoleBinding{
		ObjectMeta: metav1.ObjectMeta{Name: "scraper"},
		RoleRef:    rbacv1.RoleRef{APIGroup: rbacv1.GroupName, Kind: "ClusterRole", Name: "nodefence-metrics-reader"},
		Subjects:   []rbacv1.Subject{{Kind: rbacv1.ServiceAccountKind, Namespace: namespace, Name: scraper}},
	}, metav1.CreateOptions{})
	if err != nil {
		return err
	}
	return awaitStatus(ctx, base+"/metrics", account.BearerToken, http.StatusOK)
}

// awaitStatus polls a URL until it returns the wanted status. The process needs time to start, and a new role binding
// to take effect.
func awaitStatus(ctx context.Context, url, token string, want int) error {
	client := &http.Client{Timeout: 5 * time.Second, Transport: &http.Transport{
		DisableKeepAlives: true, TLSClientConfig: &tls.Config{InsecureSkipVerify: true}, //nolint:gosec // The certificate is self-signed.
	}}
	var last string
	err := wait.PollUntilContextTimeout(ctx, 100*time.Millisecond, 30*time.Second, true, func(ctx context.Context) (bool, error) {
		req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
		if err != nil {
			return false, err
		}
		if token != "" {
			req.Header.Set("Authorization", "Bearer "+token)
		}
		res, err := client.Do(req)
		if err != nil {
			last = err.Error()
			return false, nil
		}
		defer res.Body.Close()
		body, _ := io.ReadAll(io.LimitReader(res.Body, 200))
		last = fmt.Sprintf("%s: %s", res.Status, body)
		return res.StatusCode == want, nil
	})
	if err != nil {
		return failf("GET %s: got %q, want status %d: %v", url, last, want, err)
	}
	return nil
}
