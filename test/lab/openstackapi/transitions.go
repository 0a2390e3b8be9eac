package openstackapi

import "time"

// These are the operations of the cloud's operator, after nova/compute/manager.py. Each task takes one reading.

// HardReboot resets a server. Meanwhile, power_state keeps its value.
func (c *Cloud) HardReboot(id string) {
	s := c.Get(id)
	next := s
	next.VM = "active"
	next.Power = 1
	s.Task = "reboot_started_hard"
	s.Next = &next
	c.Put(s)
}

// Evacuate rebuilds a server on another host. It replaces the current task, but a stop stays queued for the old host.
func (c *Cloud) Evacuate(id string) {
	s := c.Get(id)
	s.Evacuated = time.Now()
	next := s
	next.Host = ""
	next.Task = ""
	next.Next = nil
	spawning := s
	spawning.Task = "rebuild_spawning"
	spawning.Power = 0 // The new host does not know the server yet.
	spawning.Next = &next
	s.Task = "rebuilding"
	s.Next = &spawning
	c.Put(s)
}

// RestoreHost brings back the host on which a server was when that went down. The host executes a queued stop even if the
// server has been evacuated (stop_instance). Nova then stops the server on its new host (_sync_instance_power_state).
func (c *Cloud) RestoreHost(id string) {
	s := c.Get(id)
	s.Host = ""
	if s.stopQueued && !s.Evacuated.IsZero() {
		s.stopQueued = false
		s.VM = "stopped"
		next := s
		next.Power = 4
		s.Next = &next
	}
	c.Put(s)
}
