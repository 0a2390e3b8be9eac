package inventory

import (
	"cmp"
	"slices"

	"github.com/nodefence/nodefence/config/inventory/internal/document"
)

// netBoxDevices returns the devices of responses from NetBox's /api/dcim/devices/, or of their bare results.
func netBoxDevices(documents []document.Node) (devices []document.Node) {
	for _, d := range documents {
		switch {
		case d.Get("results").Kind == document.List:
			devices = append(devices, d.Get("results").Items...)
		case d.Kind == document.List:
			devices = append(devices, d.Items...)
		default:
			devices = append(devices, d)
		}
	}
	if !slices.ContainsFunc(devices, func(d document.Node) bool {
		return d.Get("device_type").Kind == document.Map || d.Get("oob_ip").Kind == document.Map || d.Get("custom_fields").Kind == document.Map
	}) {
		return nil
	}
	return devices
}

// readNetBox takes the address from oob_ip, a custom field or the config context.
func (r *fileReader) readNetBox(documents []document.Node) {
	r.format = "NetBox devices"
	if documents[len(documents)-1].Get("next").Text != "" {
		r.note("is only the first page of results; request all of them with ?limit=0")
	}
	for _, d := range netBoxDevices(documents) {
		e := entry{place: r.place(int(d.Line))}
		r.copyField(&e, roleNode, d, "name")
		r.copyField(&e, roleVendor, d, "device_type.manufacturer.name")
		r.copyField(&e, roleModel, d, "device_type.model")
		for _, item := range d.Items {
			switch item.Key {
			case "custom_fields":
				for _, custom := range item.Items {
					e.set(r.key("custom_fields."+custom.Key), netBoxValue(custom))
				}
			case "config_context":
				item.Scalars(item.Key, func(path, text string) { e.set(r.key(path), text) })
				r.addLists(&e, item.Key, item)
			case "url", "display_url":
			default:
				e.set(r.key(item.Key), netBoxValue(item))
			}
		}
		r.add(e)
	}
}

// netBoxValue returns a scalar, the address of an IP address object, or the value of a choice. It ignores an object's
// url, which leads to NetBox itself.
func netBoxValue(n document.Node) string {
	return cmp.Or(n.Text, n.Get("address").Text, n.Get("value").Text)
}
