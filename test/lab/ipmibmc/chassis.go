package ipmibmc

import (
	"context"
	"encoding/binary"
	"time"

	"github.com/bougou/go-ipmi/pkg/command/chassis"
	"github.com/bougou/go-ipmi/pkg/handlers"
	"github.com/bougou/go-ipmi/pkg/types"

	"github.com/nodefence/nodefence/test/lab"
)

// Completion codes, from the IPMI specification, table 5-2.
const (
	codeNodeBusy     types.CompletionCode = 0xC0
	codeNotInState   types.CompletionCode = 0xD5
	codeUnspecified  types.CompletionCode = 0xFF
	codeOutOfRange   types.CompletionCode = 0xC9
	codeDataTooShort types.CompletionCode = 0xC7
)

// register replaces the library's chassis commands, which know neither the restore policy nor the
// caller.
func (b *BMC) register(reg *handlers.Registry) {
	reg.RegisterFunc(types.CommandGetChassisStatus, b.faulty(b.chassisStatus))
	reg.RegisterFunc(types.CommandChassisControl, b.faulty(b.chassisControl))
	reg.RegisterFunc(types.CommandGetSystemRestartCause, b.faulty(b.restartCause))
	reg.RegisterFunc(types.CommandGetPOHCounter, b.faulty(b.powerOnTime))
	reg.RegisterFunc(types.CommandGetSystemGUID, b.systemGUID)
	if b.cfg.Doors.OnlyV15 {
		reg.RegisterFunc(types.CommandGetChannelAuthCapabilities, oldCapabilities)
	}
}

type handler = func(context.Context, *handlers.HandlerContext, []byte) ([]byte, types.CompletionCode, error)

// faulty wraps h so that it fails while the BMC is booting or busy.
func (b *BMC) faulty(h handler) handler {
	return func(ctx context.Context, hctx *handlers.HandlerContext, req []byte) ([]byte, types.CompletionCode, error) {
		switch f := b.Faults(); {
		case f.Booting:
			return nil, codeUnspecified, nil
		case f.Busy:
			return nil, codeNodeBusy, nil
		}
		return h(ctx, hctx, req)
	}
}

func (b *BMC) chassisStatus(context.Context, *handlers.HandlerContext, []byte) ([]byte, types.CompletionCode, error) {
	f := b.Faults()
	st := b.machine.State()
	r := chassis.GetChassisStatusResponse{
		// With only one bit, every state other than off is on.
		PowerIsOn:            (st.Power != lab.Off || f.ReadsOn) && !f.ReadsOff && !f.OtherMachine,
		PowerFault:           f.PowerFault,
		PowerControlFault:    f.PowerFault,
		PowerRestorePolicy:   restorePolicy(st.Restore),
		LastPowerOnByCommand: b.onByCommand(),
		ACFailed:             !st.Mains,
	}
	data := r.Pack()
	switch {
	case f.EmptyReply:
		data = nil
	case f.ShortReply:
		data = data[:1]
	}
	return data, types.CodeOK, nil
}

func restorePolicy(p lab.RestorePolicy) chassis.PowerRestorePolicy {
	switch p {
	case lab.AlwaysOn:
		return chassis.PowerRestorePolicyAlwaysOn
	case lab.LastState:
		return chassis.PowerRestorePolicyPrevious
	}
	return chassis.PowerRestorePolicyAlwaysOff
}

func (b *BMC) onByCommand() bool {
	e, ok := b.machine.History().Last(lab.PoweredOn)
	return ok && len(e.By) > 5 && e.By[:5] == "ipmi:"
}

func (b *BMC) chassisControl(_ context.Context, hctx *handlers.HandlerContext, req []byte) ([]byte, types.CompletionCode, error) {
	if len(req) < 1 {
		return nil, codeDataTooShort, nil
	}
	switch f := b.Faults(); {
	case f.IgnoresControl || f.OtherMachine:
		return nil, types.CodeOK, nil
	case f.RefusesControl:
		return nil, codeNotInState, nil
	}
	by := "ipmi:"
	if hctx.User != nil {
		by += hctx.User.Name
	}
	var err error
	switch chassis.ChassisControl(req[0] & 0x0f) {
	case chassis.ChassisControlPowerDown:
		if d := b.Faults().PowerOffTime; d > 0 {
			time.AfterFunc(d, func() { _ = b.machine.ForceOff(by) }) // the response has been sent
			break
		}
		err = b.machine.ForceOff(by)
	case chassis.ChassisControlPowerUp:
		err = b.machine.PowerOn(by)
	case chassis.ChassisControlPowerCycle:
		err = b.machine.PowerCycle(by, b.cfg.CycleOff)
	case chassis.ChassisControlHardReset:
		// Many BMCs accept the reset of a machine that is off and do nothing, so the response
		// proves nothing.
		_ = b.machine.Reset(by)
	case chassis.ChassisControlSoftShutdown:
		err = b.machine.GracefulShutdown(by)
	default:
		return nil, codeOutOfRange, nil
	}
	if err != nil {
		return nil, codeNotInState, nil
	}
	return nil, types.CodeOK, nil
}

func (b *BMC) restartCause(context.Context, *handlers.HandlerContext, []byte) ([]byte, types.CompletionCode, error) {
	const unknown, command, alwaysOn, previous = 0, 1, 6, 7
	cause := byte(unknown)
	switch st := b.machine.State(); {
	case st.LastOnBy == "restore policy" && st.Restore == lab.AlwaysOn:
		cause = alwaysOn
	case st.LastOnBy == "restore policy":
		cause = previous
	case b.onByCommand():
		cause = command
	}
	return []byte{cause, lanChannel}, types.CodeOK, nil
}

// powerOnTime returns the minutes since the last power-on. Real BMCs count over the machine's
// lifetime, so only a change is meaningful.
func (b *BMC) powerOnTime(context.Context, *handlers.HandlerContext, []byte) ([]byte, types.CompletionCode, error) {
	minutes := uint32(b.machine.State().OnFor / time.Minute)
	return binary.LittleEndian.AppendUint32([]byte{1}, minutes), types.CodeOK, nil
}

func (b *BMC) systemGUID(context.Context, *handlers.HandlerContext, []byte) ([]byte, types.CompletionCode, error) {
	if b.Faults().Booting {
		return nil, codeUnspecified, nil
	}
	guid := b.cfg.GUID.Swapped()
	if b.Faults().ZeroGUID {
		guid = lab.UUID{}
	}
	if b.Faults().OtherMachine {
		guid[15] ^= 0xFF
	}
	return guid[:], types.CodeOK, nil
}
