package redfish

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/stmcginnis/gofish/common"
	"github.com/stmcginnis/gofish/redfish"

	"github.com/nodefence/nodefence/fencing"
)

const (
	// resetPrivilege is required for the Reset of a ComputerSystem (DSP8011, the privilege registry).
	resetPrivilege = redfish.ConfigureComponentsPrivilegeType
	// maxRoles limits the roles that are read per session.
	maxRoles = 4
	// derivedRole is what an iLO or iDRAC calls an account with any custom set of privileges.
	derivedRole = "Operator"
)

// permission returns whether the account may reset the system, and a description. The account's own privilege decides if the
// service reports it, and otherwise its roles do.
func (d *driver) permission(ctx context.Context, c *conn, s system) (fencing.Permission, string) {
	roles, account := d.roles(ctx, c, s.DerivesRoles)
	switch may := iloMayReset(account); {
	case may != nil && *may:
		return fencing.Permitted, "the account has Virtual Power and Reset"
	case may != nil:
		return fencing.Denied, "the account lacks the privilege Virtual Power and Reset"
	}
	permission, why := permissionOf(roles)
	derived := func(role *redfish.Role) bool { return role != nil && nameOf(role) == derivedRole }
	if permission == fencing.Permitted && s.DerivesRoles && slices.ContainsFunc(roles, derived) {
		return fencing.PermissionUnknown, "" // That role lists privileges that the account may lack.
	}
	return permission, why
}

// iloMayReset returns an iLO account's own privilege, or nil if it lists none. account may be nil.
func iloMayReset(account *redfish.ManagerAccount) *bool {
	var oem struct {
		Hp, Hpe struct {
			Privileges struct{ VirtualPowerAndResetPriv *bool }
		}
	}
	if account == nil || json.Unmarshal(account.OEM, &oem) != nil {
		return nil
	}
	return cmp.Or(oem.Hpe.Privileges.VirtualPowerAndResetPriv, oem.Hp.Privileges.VirtualPowerAndResetPriv)
}

func nameOf(role *redfish.Role) string { return cmp.Or(role.RoleID, role.ID, path.Base(role.ODataID)) }

// permissionOf returns whether the roles allow a reset, and a description. The result is unknown if the service hides the roles,
// as many do.
func permissionOf(roles []*redfish.Role) (fencing.Permission, string) {
	var found, oem []string
	for _, role := range roles {
		if role == nil || role.AssignedPrivileges == nil {
			return fencing.PermissionUnknown, ""
		}
		privileges := strings.ReplaceAll(strings.Trim(fmt.Sprint(role.AssignedPrivileges), "[]"), " ", ", ")
		found = append(found, fmt.Sprintf("role %s has %s", nameOf(role), privileges))
		if slices.Contains(role.AssignedPrivileges, resetPrivilege) {
			return fencing.Permitted, found[len(found)-1]
		}
		if i := slices.IndexFunc(role.OemPrivileges, permitsReset); i >= 0 {
			return fencing.Permitted, found[len(found)-1] + ", " + role.OemPrivileges[i]
		}
		oem = append(oem, role.OemPrivileges...)
	}
	if len(found) == 0 {
		return fencing.PermissionUnknown, ""
	}
	why := fmt.Sprintf("%s; %s is required", strings.Join(found, "; "), resetPrivilege)
	if len(oem) > 0 {
		why += fmt.Sprintf(", because nodefence cannot tell whether the vendor's own privileges (%s) permit a power-off", strings.Join(oem, ", "))
	}
	return fencing.Denied, why
}

// permitsReset reports whether an OEM privilege replaces resetPrivilege, as these do on Lenovo's XClarity Controller.
func permitsReset(privilege string) bool {
	return privilege == "RemoteServerPowerRestartAccess" || privilege == "Supervisor"
}

// roles returns the account's roles, with nil for each that cannot be read. It prefers the roles of
// the session, which also cover directory accounts. It reads the account if the session has none, or if withAccount is set.
func (d *driver) roles(ctx context.Context, c *conn, withAccount bool) (roles []*redfish.Role, account *redfish.ManagerAccount) {
	var service struct{ Accounts, Roles common.Link }
	if root, err := d.root(ctx, c); err != nil || c.getInto(ctx, root.AccountService.String(), &service) != nil {
		return nil, nil
	}
	byID := func(id string) *redfish.Role {
		role, _ := redfish.GetRole(c.gofish(ctx), strings.TrimSuffix(service.Roles.String(), "/")+"/"+id)
		return role
	}
	if session, err := redfish.GetSession(c.gofish(ctx), c.session); err == nil && service.Roles != "" {
		for _, id := range session.Roles[:min(len(session.Roles), maxRoles)] {
			roles = append(roles, byID(id))
		}
	}
	if len(roles) == 0 || withAccount {
		account = d.account(ctx, c, service.Accounts.String())
	}
	if len(roles) > 0 || account == nil {
		return roles, account
	}
	role, err := account.Role()
	if role == nil && err == nil && account.RoleID != "" {
		role = byID(account.RoleID)
	}
	return []*redfish.Role{role}, account
}

// account returns the logged-in user's account in the given collection, or nil. It caches the path,
// because an account can often read only itself.
func (d *driver) account(ctx context.Context, c *conn, collection string) *redfish.ManagerAccount {
	key := [2]string{c.base, c.creds.Username}
	find := func(paths ...string) *redfish.ManagerAccount {
		for _, p := range paths {
			if a, err := redfish.GetManagerAccount(c.gofish(ctx), p); err == nil && a.UserName == c.creds.Username {
				d.mu.Lock()
				d.accounts[key] = p
				d.mu.Unlock()
				return a
			}
		}
		return nil
	}
	d.mu.Lock()
	cached := d.accounts[key]
	d.mu.Unlock()
	if a := find(cached); a != nil {
		return a
	}
	paths, _ := c.members(ctx, collection)
	return find(paths...)
}
