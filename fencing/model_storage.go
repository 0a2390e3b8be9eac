package fencing

import (
	"slices"
	"time"
)

// A storage fence cuts a node off from its volumes and leaves its power alone (S19). It proves that those volumes accept
// no more writes from the node. The machine may still be running, so the fence must outlast its boot.

// StorageFacts describes a node's storage fences, and what a new fence would cover.
type StorageFacts struct {
	// Known is set if Fences is complete.
	Known bool `json:"Known"`
	// Fences are nodefence's fences for a node of this name, from any case.
	Fences []StorageFence `json:"Fences"`
	// Coverage is nil until the node's pods and volumes have been inspected.
	Coverage *StorageCoverage `json:"Coverage"`
	// Uncounted is how many other nodes have a fence, and may not count as unresponsive in ClusterFacts.
	Uncounted int `json:"Uncounted"`
	// StormSeenAt is ClusterFacts.StormSeenAt without the storms of a single failure domain.
	StormSeenAt time.Time `json:"StormSeenAt"`
	// DriverFences is set if a CSI driver in the cluster blocks a tainted node by itself, as ceph-csi can.
	DriverFences bool `json:"DriverFences"`
}

// StorageCoverage says whether a storage fence would make it safe to fail over a node's workloads.
type StorageCoverage struct {
	// Targets are the fences that the node's volumes need.
	Targets []StorageTarget `json:"Targets"`
	// Unmet describes each condition that is not met. A fence proves nothing unless it is empty.
	Unmet []string `json:"Unmet"`
}

// StorageTarget is a node as one storage system sees it.
type StorageTarget struct {
	// Class names the NetworkFenceClass.
	Class string `json:"Class"`
	// CIDRs are the node's client addresses, sorted.
	CIDRs []string `json:"CIDRs"`
}

func (t StorageTarget) equal(u StorageTarget) bool {
	return t.Class == u.Class && slices.Equal(t.CIDRs, u.CIDRs)
}

// StorageFence is a NetworkFence as observed.
type StorageFence struct {
	Name string `json:"Name"`
	StorageTarget
	// Case, NodeUID and BootID say what the fence was created for.
	Case    string `json:"Case"`
	NodeUID string `json:"NodeUID"`
	BootID  string `json:"BootID"`
	// SystemUUID identifies the fenced machine. It is empty for a fence of an earlier version.
	SystemUUID string `json:"SystemUUID,omitzero"`
	// Lifting is set if the fence is to be lifted. Done is set once the storage system has reported success for the
	// current value of Lifting. Otherwise Message says why not, if that is known.
	Lifting bool   `json:"Lifting"`
	Done    bool   `json:"Done"`
	Message string `json:"Message"`
	// Undone, if not empty, says what else lifts a fence that is not Lifting.
	Undone string `json:"Undone"`
}

// StorageRecord describes how a case's node is cut off from its storage. It is zero if it is not.
type StorageRecord struct {
	// NodeUID and BootID identify the boot that Fences keep from writing.
	NodeUID string `json:"NodeUID"`
	BootID  string `json:"BootID"`
	// SystemUUID identifies the machine that runs that boot, if it is known.
	SystemUUID string `json:"SystemUUID,omitzero"`
	// Fences are stored before they are created (S9).
	Fences []IntendedFence `json:"Fences"`
	// LiftIntendedAt is stored before the fences are lifted. LiftedAt is when all were first seen lifted.
	LiftIntendedAt time.Time `json:"LiftIntendedAt"`
	LiftedAt       time.Time `json:"LiftedAt"`

	// DriverFences is set if a CSI driver blocks the node when it detaches a volume under this case's taint.
	DriverFences bool `json:"DriverFences"`
	// Attached counts the volumes that the taint has yet to detach, and DetachedAt is when one was last seen gone.
	Attached   int       `json:"Attached"`
	DetachedAt time.Time `json:"DetachedAt"`
}

// IntendedFence is a fence that a case has created or is about to create.
type IntendedFence struct {
	Name string `json:"Name"`
	StorageTarget
	IntendedAt time.Time `json:"IntendedAt"`
	// Seen is set once the fence was observed.
	Seen bool `json:"Seen"`
}

// driverCooldown is how long ceph-csi refuses to lift its own blocklist entry (ceph-csi, internal/csi-addons/networkfence).
// It first tries when its pod returns to the node, which is usually when the taint is removed.
const driverCooldown = 5 * time.Minute
