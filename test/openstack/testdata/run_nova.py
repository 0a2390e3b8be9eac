"""Runs Nova's API, conductor, scheduler and two compute services in one process, which needs no message broker.

The hypervisor, Glance and Neutron are Nova's own fakes. The only argument is the path of api-paste.ini.
While the working directory has a file named "hold", the hypervisor completes no operation.
"""

import nova.monkey_patch  # noqa: F401  (must precede all other imports)

import functools
import importlib.util
import os
import sys
import time
from collections.abc import Callable
from typing import ParamSpec

import fixtures
from oslo_log import log

from nova import conf, config, objects

objects.register_all()

from nova import service
from nova.cmd import manage
from nova.virt import fake

P = ParamSpec("P")


class FixtureOwner(fixtures.Fixture):
    """The part of Nova's test case that its fixtures use."""

    def stub_out(self, name: str, replacement: object) -> None:
        self.useFixture(fixtures.MonkeyPatch(name, replacement))

    def flags(self, **options: int) -> None:
        for name, value in options.items():
            conf.CONF.set_override(name, value)


def fake_glance_and_neutron() -> None:
    # The package's __init__ would import every fixture, and with them test libraries that Debian does not install.
    spec = importlib.util.find_spec("nova.tests.fixtures")
    assert spec is not None, "python3-nova has no test fixtures"
    sys.modules[spec.name] = importlib.util.module_from_spec(spec)
    from nova.tests.fixtures import glance, neutron

    owner = FixtureOwner()
    owner.setUp()
    owner.useFixture(glance.GlanceFixture(owner))
    owner.useFixture(neutron.NeutronFixture(owner))


def holdable(operation: Callable[P, None]) -> Callable[P, None]:
    @functools.wraps(operation)
    def run(*args: P.args, **kwargs: P.kwargs) -> None:
        while os.path.exists("hold"):
            time.sleep(0.1)
        operation(*args, **kwargs)

    return run


def main() -> None:
    config.parse_args(["nova"], default_config_files=["nova.conf"])
    conf.CONF.set_override("api_paste_config", sys.argv[1], group="wsgi")
    log.setup(conf.CONF, "nova")
    fake_glance_and_neutron()
    for name in ("spawn", "reboot", "power_on", "power_off"):
        setattr(fake.FakeDriver, name, holdable(getattr(fake.FakeDriver, name)))

    cells = manage.CellV2Commands()
    manage.ApiDbCommands().sync()
    cells.map_cell0("sqlite:///cell0.db")
    cells.create_cell(name="cell1")
    manage.DbCommands().sync()

    for topic, host in (("conductor", "control"), ("scheduler", "control"), ("compute", "host-1"), ("compute", "host-2")):
        service.Service.create(host=host, binary="nova-" + topic, topic=topic).start()
    cells.discover_hosts()
    api = service.WSGIService("osapi_compute")
    api.start()
    api.wait()


if __name__ == "__main__":
    main()
