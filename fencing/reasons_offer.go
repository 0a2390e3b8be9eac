package fencing

import "strings"

// offer is a command that ends a remedy. The zero value is none.
type offer struct {
	// condition says when it is safe to run the command.
	condition string
	command   string
	// request is the kind of request that the command makes, if nodefence can refuse it. force is set if the command has --force.
	request RequestKind
	force   bool
	// whenHealthy is set if the command also applies to a healthy node.
	whenHealthy bool
	// withoutPowerOn, if set, is condition without the flag that starts the machine again.
	withoutPowerOn string
}

func (o offer) text() string {
	if o.command == "" {
		return ""
	}
	return o.condition + ": " + o.command
}

func confirmOff(condition string) offer {
	return offer{condition: condition, command: "nodefence confirm-off NODE --reason WHY", request: RequestConfirmOff}
}

func powerOff(condition string) offer {
	return offer{condition: condition, command: "nodefence fence NODE --reason WHY", request: RequestPowerOff}
}

// restart is powerOff for a machine that may only need a restart. It names the flag between the two parts of the condition.
func restart(before, after string) offer {
	o := powerOff(before + " (add --power-on to start it again)" + after)
	o.withoutPowerOn = before + after
	return o
}

// live returns the offer of a power-off for a node that may be sending heartbeats.
func (o offer) live() offer {
	o.command = strings.Replace(o.command, " --reason", " --despite-heartbeats --reason", 1)
	return o
}

// forced returns the offer with --force.
func (o offer) forced() offer {
	o.command = strings.Replace(o.command, " --reason", " --force --reason", 1)
	o.force = true
	return o
}

var (
	// confirmManually is the way out of a case in which no provider can prove the machine off.
	confirmManually = confirmOff("To fail over now, check the machine's power state yourself. Only if it is off, run")
	restoreTrust    = offer{
		condition: "Only after you have fixed that, restore trust (the provider's name is optional)",
		command:   "nodefence trust PROVIDER/NODE --reason WHY", whenHealthy: true,
	}
)
