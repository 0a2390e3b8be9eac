package message

import "time"

// Outage is a channel that does not reach people, as the leader has seen it last. Its JSON form is
// stable.
type Outage struct {
	// Channel is the channel's name in the configuration.
	Channel string `json:"channel"`
	// Partly is set when it works, but not for every addressee or message.
	Partly bool `json:"partly,omitempty"`
	// Since is when it began, and Tried when it was last so.
	Since time.Time `json:"since"`
	Tried time.Time `json:"tried"`
	// Answer is what the service said, without secrets.
	Answer string `json:"answer"`
	// Remedy is what a person can do.
	Remedy string `json:"remedy"`
	// Waiting is how many messages wait for it.
	Waiting int `json:"waiting,omitempty"`
}

// Says tells in a sentence what the outage means.
func (o Outage) Says() string {
	if o.Partly {
		return "Some notifications are not being delivered."
	}
	return "No notifications are being delivered."
}
