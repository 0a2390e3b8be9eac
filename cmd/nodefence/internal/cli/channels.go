package cli

import (
	"context"
	"fmt"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	typedcoordinationv1 "k8s.io/client-go/kubernetes/typed/coordination/v1"

	"github.com/nodefence/nodefence/controller/kube"
	"github.com/nodefence/nodefence/controller/notify"
	"github.com/nodefence/nodefence/controller/reporting"
	"github.com/nodefence/nodefence/fencing/message"
)

// ChannelOutages returns the failing notification channels, as recorded by the leader. An empty
// namespace searches all namespaces. The Lease is selected by name, because viewers may list no
// others.
func ChannelOutages(ctx context.Context, leases typedcoordinationv1.LeasesGetter, namespace string) ([]message.ChannelOutage, error) {
	named := fields.OneTermEqualSelector(metav1.ObjectNameField, kube.StormLease).String()
	found, err := leases.Leases(namespace).List(ctx, metav1.ListOptions{FieldSelector: named})
	if err != nil {
		return nil, fmt.Errorf("read the status of the notification channels: %w", err)
	}
	var all []message.ChannelOutage
	for i := range found.Items {
		all = append(all, notify.ChannelOutages([]byte(found.Items[i].Annotations[reporting.SentAnnotation]))...)
	}
	return all, nil
}
