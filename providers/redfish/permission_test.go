package redfish_test

import (
	"strings"
	"testing"

	"github.com/nodefence/nodefence/fencing"
)

// ownPrivilegeAccess returns the permission of an account that may list its own privileges. vendor is the key under Oem,
// and role is "" on an iLO 4, which has no roles. The role lists more than the account may have.
func ownPrivilegeAccess(t *testing.T, manufacturer, vendor, role, privileges string) fencing.Access {
	t.Helper()
	const service = "/redfish/v1/AccountService"
	h := newStaticBMC(t)
	h.pages["/redfish/v1/"] = `{"@odata.id":"/redfish/v1/","@odata.type":"#ServiceRoot.v1_5_1.ServiceRoot",
		"Systems":{"@odata.id":"/redfish/v1/Systems"},"AccountService":{"@odata.id":"` + service + `"}}`
	h.pages[service] = `{"Accounts":{"@odata.id":"` + service + `/Accounts"}}`
	h.pages[service+"/Accounts"] = `{"Members":[{"@odata.id":"` + service + `/Accounts/1"},{"@odata.id":"` + service + `/Accounts/2"}]}`
	h.pages[service+"/Accounts/1"] = `{"UserName":"other","Oem":{"` + vendor + `":{"Privileges":{"LoginPriv":true,"VirtualPowerAndResetPriv":true}}}}`
	account := `{"UserName":"fencer","Oem":{"` + vendor + `":{"Privileges":{` + privileges + `}}}`
	if role != "" {
		at := service + "/Roles/" + role
		h.pages[service] = `{"Accounts":{"@odata.id":"` + service + `/Accounts"},"Roles":{"@odata.id":"` + service + `/Roles"}}`
		h.pages[at] = `{"RoleId":"` + role + `","AssignedPrivileges":["Login","ConfigureSelf","ConfigureComponents"],
			"OemPrivileges":["RemoteConsolePriv","VirtualPowerAndResetPriv"]}`
		account += `,"RoleId":"` + role + `","Links":{"Role":{"@odata.id":"` + at + `"}}`
	}
	h.pages[service+"/Accounts/2"] = account + "}"
	h.pages["/redfish/v1/Systems/1"] = strings.Replace(h.pages["/redfish/v1/Systems/1"], "{", `{"Manufacturer":"`+manufacturer+`",`, 1)
	_, a := h.survey(true)
	return a
}

// An iLO 5 and an iDRAC call every account Operator that has more than Login, and is no administrator.
func TestOwnPrivilegeOutranksTheRole(t *testing.T) {
	const has, lacks, unlisted = `"VirtualPowerAndResetPriv":true`, `"RemoteConsolePriv":true,"VirtualPowerAndResetPriv":false`, `"LoginPriv":true`
	for _, k := range []struct {
		manufacturer, vendor, role, privileges string
		want                                   fencing.Permission
	}{
		{"HPE", "Hpe", "Operator", has, fencing.Permitted},
		{"HPE", "Hpe", "Operator", lacks, fencing.Denied},
		{"Another brand", "Hpe", "Operator", lacks, fencing.Denied},
		{"HP", "Hp", "", has, fencing.Permitted},
		{"HP", "Hp", "", lacks, fencing.Denied},
		{"HP", "Hp", "", unlisted, fencing.PermissionUnknown},
		{"HPE", "Hpe", "Operator", unlisted, fencing.PermissionUnknown},
		{"HPE", "Hpe", "Operator", `"VirtualPowerAndResetPriv":"maybe"`, fencing.PermissionUnknown},
		{"Dell Inc.", "Dell", "Operator", "", fencing.PermissionUnknown},
		{"Dell Inc.", "Dell", "Administrator", "", fencing.Permitted},
		{"Another brand", "Other", "Operator", unlisted, fencing.Permitted},
	} {
		if a := ownPrivilegeAccess(t, k.manufacturer, k.vendor, k.role, k.privileges); a.PowerOff != k.want {
			t.Errorf("%+v: got %q (%s)", k, a.PowerOff, a.Account)
		}
	}
}
