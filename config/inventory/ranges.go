package inventory

import (
	"errors"
	"fmt"
	"net/netip"
	"strings"
)

// MaxRange is the maximum number of addresses in a range.
const MaxRange = 1024

// Range returns the host addresses of a network (10.0.0.0/24) or a range (10.0.0.10-10.0.0.50, 10.0.0.10-50).
func Range(text string) ([]Machine, error) {
	text = strings.TrimSpace(text)
	first, last, err := bounds(text)
	if err != nil {
		return nil, fmt.Errorf("%q %w", shorten(text), err)
	}
	var all []Machine
	for ip := first; ip.IsValid() && !last.Less(ip); ip = ip.Next() {
		if len(all) == MaxRange {
			return nil, fmt.Errorf("%q has more than %d addresses; specify the smaller networks that contain the BMCs", text, MaxRange)
		}
		all = append(all, Machine{Place: text, Address: ip.String(), Guessed: true})
	}
	return all, nil
}

var errNoRange = errors.New("is neither a network such as 10.0.0.0/24 nor a range such as 10.0.0.10-10.0.0.50")

func bounds(text string) (first, last netip.Addr, err error) {
	if from, to, dash := strings.Cut(text, "-"); dash {
		first, err = netip.ParseAddr(strings.TrimSpace(from))
		if err != nil {
			return first, last, errNoRange
		}
		to = strings.TrimSpace(to)
		if !strings.ContainsAny(to, ".:") { // only the last part
			from = strings.TrimSpace(from)
			to = from[:strings.LastIndexAny(from, ".:")+1] + to
		}
		last, err = netip.ParseAddr(to)
		if err != nil || first.Is4() != last.Is4() || last.Less(first) {
			return first, last, errNoRange
		}
		return first, last, nil
	}
	if ip, err := netip.ParseAddr(text); err == nil {
		return ip, ip, nil
	}
	network, err := netip.ParsePrefix(text)
	if err != nil {
		return first, last, errNoRange
	}
	network = network.Masked()
	first = network.Addr()
	hosts := first.BitLen() - network.Bits()
	if hosts > 16 {
		return first, last, fmt.Errorf("has more than %d addresses; specify the smaller networks that contain the BMCs", MaxRange)
	}
	last = first
	for range 1<<hosts - 1 {
		last = last.Next()
	}
	if first.Is4() && hosts > 1 { // omit the network and broadcast addresses
		first = first.Next()
		last = last.Prev()
	}
	return first, last, nil
}
