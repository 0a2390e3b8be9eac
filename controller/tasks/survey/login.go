package survey

import (
	"context"

	"github.com/nodefence/nodefence/controller/fleet"
	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
)

// checkLogin adds to f whether a new leader could connect and log in. The result stays out of the path's record, because the
// open session still works: a failed test login must neither pause the power watch nor lengthen a proof.
func (s *Survey) checkLogin(ctx context.Context, p fencing.Policy, path fleet.ManagementPath, f *finding) {
	if _, ok := path.Driver.(providers.LoginChecker); !ok || f.reading.Failed() {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, p.ReadTimeout)
	defer cancel()
	f.reading = s.prober.TakeReading(ctx, path, func(ctx context.Context, m providers.Machine) (r fencing.Reading) {
		r, f.access = providers.CheckLogin(ctx, path.Driver, m, f.reading, f.access)
		return r
	})
}
