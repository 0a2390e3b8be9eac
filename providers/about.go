package providers

// About describes a driver's capabilities for `nodefence providers`. It affects no decision.
type About struct {
	// Machines names the kinds of machine that the driver supports.
	Machines string `json:"machines"`
	// Identity names the identifiers that prove which machine responded.
	Identity string `json:"identity"`
	// SteadyOff is set if a restarting machine never reads Off.
	SteadyOff bool `json:"steadyOff"`
	// PowerOff and PowerOn are set if the driver supports these commands.
	PowerOff bool `json:"powerOff"`
	PowerOn  bool `json:"powerOn"`
	// Batch is set if one call reads many machines.
	Batch bool `json:"batch"`
	// ToRead and ToPowerOff are the minimum privileges.
	ToRead     string `json:"toRead"`
	ToPowerOff string `json:"toPowerOff"`
}
