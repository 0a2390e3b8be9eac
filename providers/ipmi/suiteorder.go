package ipmi

import (
	"slices"
	"sync"
)

// suiteOrder is the order in which to propose the configured cipher suites to one BMC.
type suiteOrder struct {
	mu  sync.Mutex
	ids []int
}

func (d *driver) suiteOrderOf(address string) *suiteOrder {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.suiteOrders[address] == nil {
		d.suiteOrders[address] = &suiteOrder{ids: slices.Clone(d.opts.CipherSuites)}
	}
	return d.suiteOrders[address]
}

func (o *suiteOrder) list() []int {
	o.mu.Lock()
	defer o.mu.Unlock()
	return slices.Clone(o.ids)
}

// tryLast moves a suite to the end.
func (o *suiteOrder) tryLast(id int) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.ids = append(slices.DeleteFunc(o.ids, func(other int) bool { return other == id }), id)
}
