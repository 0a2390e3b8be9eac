package notify

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"encoding/base64"
	"encoding/json"
	"io"
	"maps"
	"slices"

	"github.com/nodefence/nodefence/fencing/message"
)

const (
	// maxRecord bounds a record, in bytes. An object's annotations may total 256 KiB.
	maxRecord = 200 << 10
	// maxUnpacked bounds a record after decompression.
	maxUnpacked = 16 << 20
)

// recordCache holds the last packed record. The leader requests the record every second, it rarely
// changes, and packing it allocates a megabyte.
type recordCache struct{ plain, packed []byte }

// of returns the packed record, which the caller must not modify.
func (r *recordCache) of(all map[string]channelRecord) []byte {
	if plain, _ := json.Marshal(all); !bytes.Equal(plain, r.plain) { // A record always encodes.
		r.plain, r.packed = plain, pack(all)
	}
	return r.packed
}

// pack encodes a record. It omits names until the record fits; their alerts stay open if they end
// while there is no leader.
func pack(all map[string]channelRecord) []byte {
	for limit := 1 << 20; ; limit /= 2 {
		for name, s := range all {
			s.Open, s.Machines = firstKeys(s.Open, limit), firstKeys(s.Machines, limit)
			s.Degraded, s.Critical = firstKeys(s.Degraded, limit), firstKeys(s.Critical, limit)
			s.MachineAlerts = firstKeys(s.MachineAlerts, limit)
			s.Unpaged = firstKeys(s.Unpaged, limit)
			s.Paged, s.Queued = firstKeys(s.Paged, limit), firstKeys(s.Queued, limit)
			all[name] = s
		}
		var out bytes.Buffer
		text := base64.NewEncoder(base64.StdEncoding, &out)
		zipped := gzip.NewWriter(text)
		// Encoding a record into a buffer cannot fail.
		_ = json.NewEncoder(zipped).Encode(all)
		_ = zipped.Close()
		_ = text.Close()
		if out.Len() <= maxRecord || limit == 0 {
			return out.Bytes()
		}
	}
}

// firstKeys returns the entries with the first limit keys in sorted order.
func firstKeys[V any](all map[string]V, limit int) map[string]V {
	if len(all) <= limit {
		return all
	}
	fewer := make(map[string]V, limit)
	for _, key := range slices.Sorted(maps.Keys(all))[:limit] {
		fewer[key] = all[key]
	}
	return fewer
}

// unpack decodes a record. An unreadable record is empty.
func unpack(record []byte) map[string]channelRecord {
	all := map[string]channelRecord{}
	zipped, err := gzip.NewReader(base64.NewDecoder(base64.StdEncoding, bytes.NewReader(record)))
	if err != nil || json.NewDecoder(io.LimitReader(zipped, maxUnpacked)).Decode(&all) != nil {
		return map[string]channelRecord{}
	}
	return all
}

// PagedBy returns a paging channel that, according to a record, has accepted a current page about the case, or "".
func PagedBy(record []byte, caseName string) (channel string) {
	for name, s := range unpack(record) {
		if s.Paged[caseName] {
			channel = max(channel, name)
		}
	}
	return channel
}

// ChannelOutages returns the failing channels in a record, with total outages first.
func ChannelOutages(record []byte) []message.ChannelOutage {
	var all []message.ChannelOutage
	for name, s := range unpack(record) {
		if t := cmp.Or(s.Fails, s.Misses); t != nil {
			t.Channel = name
			all = append(all, t.ChannelOutage)
		}
	}
	slices.SortFunc(all, func(a, b message.ChannelOutage) int {
		partly := map[bool]int{true: 1}
		return cmp.Or(partly[a.Partly]-partly[b.Partly], cmp.Compare(a.Channel, b.Channel))
	})
	return all
}
