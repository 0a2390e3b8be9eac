// Package request implements the commands that create or delete FencingRequests: confirm-off, fence, release, trust,
// retire, pause and resume.
package request
