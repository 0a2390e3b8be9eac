// Package redfishbmc is a fake Redfish BMC for one or more lab machines, served over HTTPS on
// loopback.
//
// It implements the parts of DMTF DSP0266 1.15.0 and the ComputerSystem 1.20.0 schema that fencing
// needs: the service root, sessions, basic authentication, ComputerSystem with its Reset action,
// Chassis and Manager. It enforces the roles' privileges, If-Match and a session limit, and is
// tested against third-party clients. The limit and its error are those of an iDRAC, as reported in
// bb-Ricardo/check_redfish#198 and stmcginnis/gofish#75. Sessions do not expire, so a leak shows.
//
// EnforceLimits turns on the account lockout of the AccountService schema. A locked account gets 401
// like a wrong password, as in openbmc/bmcweb at 7debb89.
//
// Each known misbehaviour of real BMCs is a [Quirk], taken from public bug reports. Quirks can be
// combined, and changed while the service runs:
//
//	bmc.Set(redfishbmc.PowerStateNull, redfishbmc.Slow(time.Second))
//
// A [Server] combines the response times and habits of one real server, from recordings of its power cycles.
//
// The package does not know what nodefence should conclude from a quirk.
package redfishbmc
