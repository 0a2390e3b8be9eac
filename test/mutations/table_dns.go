package main

// ofDNS covers the use of remembered addresses.
var ofDNS = []mutation{
	{"S3", "a remembered address needs a proved identity or a verified certificate", []edit{{"controller/machines/credentials.go", "ForCall(ctx, !m.AllowUnproved)", "ForCall(ctx, true)"}}},
	{"S3", "a name that no longer exists is forgotten", []edit{{"providers/hosts/cache.go", "err == nil || notFound(err)", "err == nil"}}},
}
