// Package vcenter is a fake vCenter Server. It serves the API of govmomi's simulator, and takes each virtual
// machine's power state from a lab machine. A test can make that state stale, as when vCenter has lost contact
// with a host.
//
// Sources: vcsim of govmomi v0.52.0, and for the session limit of vCenter 8.0 U3, Broadcom's knowledge base article
// 375546. Requests above 640 are queued ("vCenter Limits for Tasks Running at the Same Time", VMware's performance
// blog, February 2021). EnforceLimits turns on the default lockout policy of vCenter Single Sign-On. VMware publishes no
// request rate for the SOAP API, so EnforceLimits also adds a reverse proxy's rate limit.
//
// The fake follows the published API and supports read-only accounts. Tests inject transport faults with
// Server.Intercept.
package vcenter
