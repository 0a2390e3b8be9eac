// Package openstack tests the openstack driver against real Keystone, Placement and Nova services, which it unpacks from
// Debian 12's packages and runs in a network namespace. The hypervisor, Glance and Neutron are Nova's own fakes.
//
// Run it as root: make nightly PART=openstack.
package openstack
