// Package page tests the web pages with a real browser and control plane. It is a separate module,
// so that nodefence does not depend on a browser library.
package page
