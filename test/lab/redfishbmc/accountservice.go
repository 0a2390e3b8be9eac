package redfishbmc

import (
	"net/http"
	"strconv"
	"strings"
)

const (
	accountService = rootPath + "/AccountService"
	accountsPath   = accountService + "/Accounts"
	rolesPath      = accountService + "/Roles"
)

// privileges lists the privileges of the standard roles (DSP0266).
var privileges = map[Role][]any{
	Administrator: {"Login", "ConfigureManager", "ConfigureUsers", "ConfigureSelf", "ConfigureComponents"},
	Operator:      {"Login", "ConfigureSelf", "ConfigureComponents"},
	ReadOnly:      {"Login", "ConfigureSelf"},
}

// accounts serves a read-only AccountService. Only administrators can read other accounts.
func (c *call) accounts() {
	base := c.path[:strings.LastIndexByte(c.path, '/')]
	id := c.path[strings.LastIndexByte(c.path, '/')+1:]
	switch {
	case c.path == accountService:
		c.send(http.StatusOK, map[string]any{
			"@odata.id": accountService, "@odata.type": "#AccountService.v1_10_0.AccountService",
			"Id": "AccountService", "Name": "Account Service", "Accounts": ref(accountsPath), "Roles": ref(rolesPath),
			"AccountLockoutThreshold": c.b.cfg.Lockout.Threshold, "AccountLockoutDuration": c.b.cfg.Lockout.Duration.Seconds(),
			"AccountLockoutCounterResetAfter": c.b.cfg.Lockout.ResetAfter.Seconds(),
		})
	case c.path == accountsPath:
		var ids []string
		for i := range c.b.cfg.Accounts {
			ids = append(ids, strconv.Itoa(i+1))
		}
		c.sendCollection(accountsPath, "#ManagerAccountCollection.ManagerAccountCollection", "Accounts Collection", ids)
	case c.path == rolesPath:
		c.sendCollection(rolesPath, "#RoleCollection.RoleCollection", "Roles Collection", []string{string(Administrator), string(Operator), string(ReadOnly)})
	case base == accountsPath:
		c.oneAccount(id)
	case base == rolesPath && privileges[Role(id)] != nil:
		c.send(http.StatusOK, map[string]any{
			"@odata.id": c.path, "@odata.type": "#Role.v1_3_1.Role", "Id": id, "Name": "User Role", "RoleId": id,
			"IsPredefined": true, "AssignedPrivileges": privileges[Role(id)],
		})
	default:
		c.notFound()
	}
}

func (c *call) oneAccount(id string) {
	n, err := strconv.Atoi(id)
	if err != nil || n < 1 || n > len(c.b.cfg.Accounts) {
		c.notFound()
		return
	}
	a := c.b.cfg.Accounts[n-1]
	if a.Name != c.account.Name && c.account.Role != Administrator {
		c.forbidden()
		return
	}
	c.send(http.StatusOK, map[string]any{
		"@odata.id": c.path, "@odata.type": "#ManagerAccount.v1_8_1.ManagerAccount", "Id": id, "Name": "User Account",
		"UserName": a.Name, "Password": nil, "Enabled": true, "Locked": c.b.Locked(a.Name), "RoleId": string(a.Role),
		"Links": map[string]any{"Role": ref(rolesPath + "/" + string(a.Role))},
	})
}

// SessionNamesItsRole adds Roles to a session, as newer services do, even for directory accounts.
var SessionNamesItsRole = Quirk{Name: "SessionNamesItsRole", area: AreaSessions, edit: func(c *call, v any) any {
	if doc, ok := v.(map[string]any); ok && doc["UserName"] != nil {
		doc["Roles"] = []any{string(c.account.Role)}
	}
	return v
}}

// RootListsNoSessions omits the sessions from the service root, as emulators do. With NotFound.At(AreaSessions), the BMC has none.
var RootListsNoSessions = Quirk{Name: "RootListsNoSessions", area: AreaRoot, edit: func(_ *call, v any) any {
	if doc, ok := v.(map[string]any); ok {
		delete(doc, "SessionService")
		delete(doc, "Links")
	}
	return v
}}
