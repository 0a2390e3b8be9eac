package notify

import (
	"crypto/sha256"
	"encoding/json"
)

// lastRecord is the record that was packed last. A leader asks for it every second, it seldom changes, and to pack one
// takes a megabyte.
type recordCache struct {
	digest [sha256.Size]byte
	packed []byte
}

// of gives a record, which nobody may change.
func (r *recordCache) of(all map[string]channelRecord) []byte {
	plain, _ := json.Marshal(all) // nothing in it can fail to be written
	digest := sha256.Sum256(plain)
	if digest != r.digest {
		r.digest = digest
		r.packed = pack(all)
	}
	return r.packed
}
