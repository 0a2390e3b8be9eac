package redfish_test

import (
	"strings"
	"testing"

	"github.com/nodefence/nodefence/fencing"
)

// lenovoAccess returns the permission of an XClarity Controller account whose custom role has the given OEM privileges.
func lenovoAccess(t *testing.T, oem string) fencing.Access {
	t.Helper()
	const service = "/redfish/v1/AccountService"
	const role = service + "/Roles/CustomRole3"
	h := newStaticBMC(t)
	h.pages["/redfish/v1/"] = `{"@odata.id":"/redfish/v1/","@odata.type":"#ServiceRoot.v1_11_0.ServiceRoot","Vendor":"Lenovo",
		"Systems":{"@odata.id":"/redfish/v1/Systems"},"AccountService":{"@odata.id":"` + service + `"}}`
	h.pages[service] = `{"Accounts":{"@odata.id":"` + service + `/Accounts"},"Roles":{"@odata.id":"` + service + `/Roles"}}`
	h.pages[service+"/Accounts"] = `{"Members":[{"@odata.id":"` + service + `/Accounts/3"}]}`
	h.pages[service+"/Accounts/3"] = `{"UserName":"fencer","RoleId":"CustomRole3","Links":{"Role":{"@odata.id":"` + role + `"}}}`
	h.pages[role] = `{"RoleId":"CustomRole3","IsPredefined":false,"AssignedPrivileges":["Login"],"OemPrivileges":[` + oem + `]}`
	_, a := h.survey(true)
	return a
}

// Lenovo lists only Login among a custom role's standard privileges. Its read-only roles have an OEM privilege too.
func TestLenovoCustomRoles(t *testing.T) {
	for oem, want := range map[string]fencing.Permission{
		`"RemoteServerPowerRestartAccess"`:                       fencing.Permitted,
		`"RemoteConsoleAccess","RemoteServerPowerRestartAccess"`: fencing.Permitted,
		`"Supervisor"`:          fencing.Permitted,
		`"ReadOnly"`:            fencing.Denied,
		`"RemoteConsoleAccess"`: fencing.Denied,
		``:                      fencing.Denied,
	} {
		if a := lenovoAccess(t, oem); a.PowerOff != want {
			t.Errorf("with [%s], got %q (%s), want %q", oem, a.PowerOff, a.Account, want)
		}
	}
}

// Cisco's role "user" has this privilege. Whether it permits a reset is unknown.
func TestUnknownOEMPrivilegeIsNamed(t *testing.T) {
	if a := lenovoAccess(t, `"OemPowerControl"`); a.PowerOff != fencing.Denied || !strings.Contains(a.Account, "OemPowerControl") {
		t.Errorf("got %q (%s), want a denial that names the privilege", a.PowerOff, a.Account)
	}
}
