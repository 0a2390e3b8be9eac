package story

import (
	"context"
	"net/url"

	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// SignedPages is a replica that serves its pages as in a pod: over HTTPS, and only with a token.
type SignedPages struct {
	// Stop ends the replica.
	Stop func()

	address string
	// tokens has the token of each namespace's owner. That of "" may see the whole cluster.
	tokens map[string]string
}

// ServeSignedPages creates namespaces with an owner each, and starts another replica.
func (w *World) ServeSignedPages(ctx context.Context, namespaces ...string) (*SignedPages, error) {
	const operators = "operators"
	operator, err := w.newOwner(ctx, operators)
	if err != nil {
		return nil, err
	}
	_, err = w.Cluster.Admin.RbacV1().ClusterRoleBindings().Create(ctx, &rbacv1.ClusterRoleBinding{
		ObjectMeta: metav1.ObjectMeta{Name: operators}, RoleRef: rbacv1.RoleRef{APIGroup: rbacv1.GroupName, Kind: "ClusterRole", Name: "nodefence-page-reader"},
		Subjects: []rbacv1.Subject{{Kind: rbacv1.ServiceAccountKind, Namespace: operators, Name: "owner"}},
	}, metav1.CreateOptions{})
	if err != nil {
		return nil, err
	}
	p := &SignedPages{tokens: map[string]string{"": operator.token}}
	for _, ns := range namespaces {
		o, err := w.newOwner(ctx, ns)
		if err != nil {
			return nil, err
		}
		p.tokens[ns] = o.token
	}
	if p.Stop, err = operator.openPage(ctx); err != nil {
		return nil, err
	}
	address, err := url.Parse(operator.pageURL)
	if err != nil {
		p.Stop()
		return nil, err
	}
	p.address = address.Host
	return p, nil
}

// URL returns the address of a path, with the token of a namespace's owner, or that for the whole cluster for "".
func (p *SignedPages) URL(owner, path string) string {
	return (&url.URL{Scheme: "https", User: url.UserPassword("anyone", p.tokens[owner]), Host: p.address, Path: path}).String()
}
