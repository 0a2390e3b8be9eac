package ansible

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"
)

const (
	letters    = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
	maxPattern = 255
)

var (
	hostRange = regexp.MustCompile(`^([^\[\]]*)\[(\d{0,9}|[a-zA-Z]):(\d{1,9}|[a-zA-Z])(?::([1-9]\d{0,8}))?\](.*)$`)
	// withSSHPort has no colon in the host, except between brackets.
	withSSHPort = regexp.MustCompile(`^((?:[^:\[\]]|\[[^\]]*\])+):\d+$`)
	bracketed   = regexp.MustCompile(`^\[([0-9a-fA-F]*:[0-9a-fA-F]*:[0-9a-fA-F:.]*)\]:\d+$`)

	errPattern = errors.New("is not a valid host name or range of hosts")
)

// expand returns the host names of a pattern, without the SSH port.
func expand(pattern string) ([]string, error) {
	if pattern == "" || len(pattern) > maxPattern {
		return nil, errPattern
	}
	if m := bracketed.FindStringSubmatch(pattern); m != nil {
		return m[1:], nil
	}
	if m := withSSHPort.FindStringSubmatch(pattern); m != nil {
		pattern = m[1]
	}
	return expandRanges(pattern)
}

func expandRanges(pattern string) ([]string, error) {
	if !strings.Contains(pattern, "[") {
		return []string{pattern}, nil
	}
	m := hostRange.FindStringSubmatch(pattern)
	if m == nil {
		return nil, errPattern
	}
	head, from, to := m[1], cmp.Or(m[2], "0"), m[3]
	step, _ := strconv.Atoi(cmp.Or(m[4], "1")) // matched as digits
	first, last := strings.Index(letters, from), strings.Index(letters, to)
	format := func(i int) string { return letters[i : i+1] }
	if first < 0 || last < 0 {
		var err1, err2 error
		first, err1 = strconv.Atoi(from)
		last, err2 = strconv.Atoi(to)
		padded := len(from) > 1 && from[0] == '0'
		if err1 != nil || err2 != nil || padded && len(from) != len(to) {
			return nil, errPattern
		}
		format = func(i int) string { return fmt.Sprintf("%0*d", len(from), i) }
	}
	if first > last {
		return nil, errPattern
	}
	tails, err := expandRanges(m[5])
	if err != nil {
		return nil, err
	}
	if ((last-first)/step+1)*len(tails) > maxHosts {
		return nil, errTooLarge
	}
	var names []string
	for i := first; i <= last; i += step {
		for _, tail := range tails {
			names = append(names, head+format(i)+tail)
		}
	}
	return names, nil
}
