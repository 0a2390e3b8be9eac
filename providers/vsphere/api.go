package vsphere

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/vmware/govmomi/vim25/methods"
	"github.com/vmware/govmomi/vim25/types"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
)

const (
	// maxMachines bounds the machines of one call.
	maxMachines = 200
	// maxPages bounds a paginated response. A page has up to about 1,000 objects.
	maxPages = 20
	// maxSearches bounds the concurrent searches of one call.
	maxSearches = 8
	// taskTimeout is how long a command's task is polled for a failure.
	taskTimeout = 5 * time.Second

	privilegeOff = "VirtualMachine.Interact.PowerOff"
	privilegeOn  = "VirtualMachine.Interact.PowerOn"
)

// retrieve reads the machines in refs, their recent tasks, the hosts of their clusters, and the
// hosts in more.
func (l *link) retrieve(ctx context.Context, refs, more []types.ManagedObjectReference) ([]types.ObjectContent, error) {
	machine := []string{pName, pUUID, pPower, pClean, pConnection, pHost, pBooted, pProtection, pTasks}
	if l.legacy.Load() {
		return l.properties(ctx, machine, refs, more)
	}
	objects, err := l.properties(ctx, append(slices.Clone(machine), pFailover), refs, more)
	var p *providers.Problem
	if errors.As(err, &p) && p.Code == unknownProperty {
		l.legacy.Store(true)
		return l.properties(ctx, machine, refs, more)
	}
	return objects, err
}

func (l *link) properties(ctx context.Context, machine []string, refs, more []types.ManagedObjectReference) (objects []types.ObjectContent, err error) {
	yes, no := true, false
	spec := types.PropertyFilterSpec{
		PropSet: []types.PropertySpec{
			{Type: "VirtualMachine", PathSet: machine},
			{Type: "HostSystem", PathSet: []string{pName, pConnection, pParent}},
			{Type: "Task", PathSet: []string{pTaskKind, pTaskState}},
		},
		// A machine that was just deleted must not fail the call for the others.
		ReportMissingObjectsInResults: &yes,
	}
	for _, ref := range refs {
		spec.ObjectSet = append(spec.ObjectSet, types.ObjectSpec{Obj: ref, Skip: &no, SelectSet: []types.BaseSelectionSpec{
			&types.TraversalSpec{Type: "VirtualMachine", Path: pHost, Skip: &no, SelectSet: []types.BaseSelectionSpec{
				&types.TraversalSpec{Type: "HostSystem", Path: pParent, Skip: &yes, SelectSet: []types.BaseSelectionSpec{
					&types.TraversalSpec{Type: "ComputeResource", Path: "host", Skip: &no},
				}},
			}},
			&types.TraversalSpec{Type: "VirtualMachine", Path: pTasks, Skip: &no},
		}})
	}
	for _, ref := range more {
		spec.ObjectSet = append(spec.ObjectSet, types.ObjectSpec{Obj: ref, Skip: &no})
	}
	collector := l.client.ServiceContent.PropertyCollector
	err = l.query(ctx, "RetrievePropertiesEx", func(ctx context.Context) error {
		r, err := methods.RetrievePropertiesEx(ctx, l.client, &types.RetrievePropertiesEx{This: collector, SpecSet: []types.PropertyFilterSpec{spec}})
		if err != nil || r.Returnval == nil {
			return err
		}
		objects = r.Returnval.Objects
		token := r.Returnval.Token
		for range maxPages {
			if token == "" {
				return nil
			}
			more, err := methods.ContinueRetrievePropertiesEx(ctx, l.client, &types.ContinueRetrievePropertiesEx{This: collector, Token: token})
			if err != nil {
				return err
			}
			objects = append(objects, more.Returnval.Objects...)
			token = more.Returnval.Token
		}
		return providers.Problemf(fencing.Malformed, "RetrievePropertiesEx: the response has more than %d pages", maxPages)
	})
	return objects, err
}

// permissions returns the session's power privileges on a machine.
func (l *link) permissions(ctx context.Context, ref types.ManagedObjectReference) (fencing.Permission, string, error) {
	manager := l.client.ServiceContent.AuthorizationManager
	if manager == nil {
		return fencing.PermissionUnknown, "", nil
	}
	var p fencing.Permission
	var account string
	err := l.query(ctx, "HasPrivilegeOnEntities", func(ctx context.Context) error {
		r, err := methods.HasPrivilegeOnEntities(ctx, l.client, &types.HasPrivilegeOnEntities{
			This: *manager, Entity: []types.ManagedObjectReference{ref}, SessionId: l.key, PrivId: []string{privilegeOff, privilegeOn},
		})
		if err == nil {
			p, account = permission(r.Returnval, ref)
		}
		return err
	})
	return p, account, err
}

// powerOff skips the guest shutdown
// (https://developer.broadcom.com/xapis/vsphere-web-services-api/latest/vim.VirtualMachine.html#powerOff).
func (l *link) powerOff(ctx context.Context, ref types.ManagedObjectReference) error {
	return l.task(ctx, "PowerOffVM_Task", func(ctx context.Context) (types.ManagedObjectReference, error) {
		r, err := methods.PowerOffVM_Task(ctx, l.client, &types.PowerOffVM_Task{This: ref})
		if err != nil {
			return ref, err
		}
		return r.Returnval, nil
	})
}

func (l *link) powerOn(ctx context.Context, ref types.ManagedObjectReference) error {
	return l.task(ctx, "PowerOnVM_Task", func(ctx context.Context) (types.ManagedObjectReference, error) {
		r, err := methods.PowerOnVM_Task(ctx, l.client, &types.PowerOnVM_Task{This: ref})
		if err != nil {
			return ref, err
		}
		return r.Returnval, nil
	})
}

// task sends a command and polls its task briefly for a failure. An unfinished task counts as
// accepted.
func (l *link) task(ctx context.Context, what string, send func(context.Context) (types.ManagedObjectReference, error)) error {
	var task types.ManagedObjectReference
	err := l.do(ctx, what, func(ctx context.Context) (err error) {
		task, err = send(ctx)
		return err
	})
	if err != nil {
		return err
	}
	wait := 20 * time.Millisecond
	for end := time.Now().Add(taskTimeout); time.Now().Before(end); wait = min(2*wait, 500*time.Millisecond) {
		select {
		case <-time.After(wait):
		case <-ctx.Done():
			return nil // it was accepted
		}
		switch state, refusal := l.taskState(ctx, task); state {
		case types.TaskInfoStateQueued, types.TaskInfoStateRunning:
		case types.TaskInfoStateError:
			return taskProblem(what, refusal, l.secret)
		default:
			return nil
		}
	}
	return nil
}

// taskState returns a task's state, or "" if that cannot be read.
func (l *link) taskState(ctx context.Context, task types.ManagedObjectReference) (state types.TaskInfoState, refusal types.LocalizedMethodFault) {
	spec := types.PropertyFilterSpec{
		PropSet:   []types.PropertySpec{{Type: "Task", PathSet: []string{pTaskState, pTaskError}}},
		ObjectSet: []types.ObjectSpec{{Obj: task}},
	}
	_ = l.query(ctx, "RetrievePropertiesEx", func(ctx context.Context) error {
		r, err := methods.RetrievePropertiesEx(ctx, l.client, &types.RetrievePropertiesEx{This: l.client.ServiceContent.PropertyCollector, SpecSet: []types.PropertyFilterSpec{spec}})
		if err != nil || r.Returnval == nil {
			return err
		}
		for _, o := range r.Returnval.Objects {
			p := propertiesOf(o)
			state = value[types.TaskInfoState](p, pTaskState)
			refusal = value[types.LocalizedMethodFault](p, pTaskError)
		}
		return nil
	})
	return state, refusal
}
