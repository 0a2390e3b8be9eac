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
	// mostRecord bounds a record, in bytes: it is kept in an annotation, and all of an object together may have
	// 256 KiB.
	maxRecord = 200 << 10
	// mostUnpacked bounds what is read of one.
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

// pack writes a record. When there is too much, names are left out until it fits: the alerts of those would stay open if
// they ended while nobody leads.
func pack(all map[string]channelRecord) []byte {
	for limit := 1 << 20; ; limit /= 2 {
		for name, s := range all {
			s.Open, s.Machines = firstKeys(s.Open, limit), firstKeys(s.Machines, limit)
			s.Ill = firstKeys(s.Ill, limit)
			all[name] = s
		}
		var out bytes.Buffer
		text := base64.NewEncoder(base64.StdEncoding, &out)
		zipped := gzip.NewWriter(text)
		// Nothing in it can fail to be written, and a buffer takes all.
		_ = json.NewEncoder(zipped).Encode(all)
		_ = zipped.Close()
		_ = text.Close()
		if out.Len() <= maxRecord || limit == 0 {
			return out.Bytes()
		}
	}
}

// some gives so many entries at most, the same each time.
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

// unpack reads a record. One that cannot be read is empty.
func unpack(record []byte) map[string]channelRecord {
	all := map[string]channelRecord{}
	zipped, err := gzip.NewReader(base64.NewDecoder(base64.StdEncoding, bytes.NewReader(record)))
	if err != nil || json.NewDecoder(io.LimitReader(zipped, maxUnpacked)).Decode(&all) != nil {
		return map[string]channelRecord{}
	}
	return all
}

// Outages gives of a record which channels do not reach people, those that reach nobody first.
func Outages(record []byte) []message.Outage {
	var all []message.Outage
	for name, s := range unpack(record) {
		if t := cmp.Or(s.Fails, s.Misses); t != nil {
			t.Channel = name
			all = append(all, t.Outage)
		}
	}
	slices.SortFunc(all, func(a, b message.Outage) int {
		partly := map[bool]int{true: 1}
		return cmp.Or(partly[a.Partly]-partly[b.Partly], cmp.Compare(a.Channel, b.Channel))
	})
	return all
}
