package redfish

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/redfishapi"
)

// mayReset is the privilege that the Reset of a ComputerSystem needs (DSP8011, the
// base registry of privileges).
const resetPrivilege = "ConfigureComponents"

// Survey reads as Read does, and looks, in the same session, which privileges the
// account has, whether the machine can be forced off at all, and what is known of its
// make.
func (d *driver) Survey(ctx context.Context, m providers.Machine, powerOff bool) (r fencing.Reading, a fencing.Access) {
	r = d.readThen(ctx, m, func(ctx context.Context, l *conn, s system) {
		if powerOff {
			a.PowerOff, a.Account = d.permission(ctx, l)
			if err := l.checkReset(ctx, s, forceOff); err != nil && a.PowerOff != fencing.Denied && ctx.Err() == nil {
				a.PowerOff, a.Account = fencing.Denied, err.Error()
			}
			a.Account = providers.CleanRaw(l.redact(a.Account))
		}
		a.TrustedUntil = l.trustedUntil
		a.Foreseen = providers.CleanRaw(l.redact(d.chassisWarning(s)))
		a.OfChassis, a.Strangers = a.Foreseen != "", d.strangerPaths(l, m)
	})
	return r, a
}

// permission finds out by the account's role whether it may reset systems. Many
// services show that to nobody, or not to this account: then it is not known.
func (d *driver) permission(ctx context.Context, l *conn) (fencing.Permission, string) {
	root, err := d.root(ctx, l)
	if err != nil || root.accounts == "" {
		return fencing.PermissionUnknown, ""
	}
	service := l.document(ctx, root.accounts)
	all, _ := redfishapi.LocalPath(word(member(service["Roles"], "@odata.id")))
	roles := l.rolesOfSession(ctx, all)
	if len(roles) == 0 {
		roles = d.rolesOfAccount(ctx, l, service, all)
	}
	found := make([]string, 0, len(roles))
	for _, path := range roles {
		role := l.document(ctx, path)
		privileges := words(role["AssignedPrivileges"])
		if privileges == nil {
			return fencing.PermissionUnknown, ""
		}
		found = append(found, fmt.Sprintf("role %s has %s", path[strings.LastIndexByte(path, '/')+1:], strings.Join(privileges, ", ")))
		if slices.Contains(privileges, resetPrivilege) {
			return fencing.Permitted, found[len(found)-1]
		}
	}
	if len(found) == 0 {
		return fencing.PermissionUnknown, ""
	}
	return fencing.Denied, strings.Join(found, "; ") + "; " + resetPrivilege + " is required"
}

// rolesOfSession gives the roles that the session names, where it does: it is the one
// place that also knows those of accounts in a directory.
func (l *conn) rolesOfSession(ctx context.Context, all string) (paths []string) {
	if l.session == "" || all == "" {
		return nil
	}
	const most = 4
	for _, id := range words(l.document(ctx, l.session)["Roles"]) {
		if path, ok := redfishapi.LocalPath(strings.TrimSuffix(all, "/") + "/" + id); ok && id != "" && len(paths) < most {
			paths = append(paths, path)
		}
	}
	return paths
}

// rolesOfAccount gives the role of the account that has our name. An account may
// always read itself, and often no other; where it is, is remembered.
func (d *driver) rolesOfAccount(ctx context.Context, l *conn, service map[string]json.RawMessage, all string) []string {
	key := l.base + " " + l.creds.Username
	d.mu.Lock()
	known := d.accounts[key]
	d.mu.Unlock()
	role, ok := l.roleOf(ctx, known, all)
	if !ok {
		accounts, _ := redfishapi.LocalPath(word(member(service["Accounts"], "@odata.id")))
		if accounts == "" {
			return nil
		}
		members, _ := l.members(ctx, accounts)
		for _, known = range members {
			role, ok = l.roleOf(ctx, known, all)
			if ok || ctx.Err() != nil {
				break
			}
		}
	}
	if !ok || role == "" {
		return nil
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.accounts[key] = known
	return []string{role}
}

// roleOf gives the path of an account's role, if the account is ours.
func (l *conn) roleOf(ctx context.Context, account, all string) (role string, ours bool) {
	if account == "" {
		return "", false
	}
	doc := l.document(ctx, account)
	if word(doc["UserName"]) != l.creds.Username {
		return "", false
	}
	role, ok := redfishapi.LocalPath(word(member(member(doc["Links"], "Role"), "@odata.id")))
	if id := word(doc["RoleId"]); !ok && id != "" && all != "" {
		role, _ = redfishapi.LocalPath(strings.TrimSuffix(all, "/") + "/" + id)
	}
	return role, true
}

// document reads a resource that may be missing: then it has no properties.
func (l *conn) document(ctx context.Context, path string) map[string]json.RawMessage {
	if path == "" {
		return nil
	}
	a, err := l.get(ctx, path)
	if err != nil {
		return nil
	}
	doc, err := object(a.Body)
	if err != nil {
		return nil
	}
	return doc
}
