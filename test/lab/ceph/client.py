"""Ceph client of package ceph. The first argument selects one of SUBCOMMANDS."""

import errno
import json
import os
import struct
import sys
import time

import rados
import rbd

POOL = "rbd"

# An image consists of OBJECTS objects. Each is a log of fixed-size records, filled from the start.
OBJECTS = 16
ORDER = 16
OBJECT_SIZE = 1 << ORDER
RECORD = struct.Struct("<II")  # writer, number; writer 0 marks an empty slot
SLOTS = OBJECT_SIZE // RECORD.size

WRITE_INTERVAL = 0.05
RETRY_INTERVAL = 0.2
# A writer retries on its open image, and reconnects after this many consecutive errors.
RECONNECT_AFTER = 10


def emit(value):
    print(json.dumps(value), flush=True)


def connect(monitor=""):
    cluster = rados.Rados(conffile=os.environ["CEPH_CONF"], conf={"mon_host_override": monitor})
    cluster.connect()
    return cluster


def command(cluster, prefix, **args):
    status, out, message = cluster.mon_command(json.dumps(dict(args, prefix=prefix)), b"")
    if status != 0:
        sys.exit(f"{prefix}: {errno.errorcode.get(-status, status)}: {message}")
    return out


def query(cluster, prefix, **args):
    return json.loads(command(cluster, prefix, format="json", **args))


def register_osds(*uuids):
    cluster = connect()
    for number, uuid in enumerate(uuids):
        command(cluster, "osd create", uuid=uuid, id=number)


def create_pool():
    cluster = connect()
    while not all(osd["up"] for osd in query(cluster, "osd dump")["osds"]):
        time.sleep(RETRY_INTERVAL)
    command(cluster, "osd pool create", pool=POOL, pg_num=32, pgp_num=32)
    cluster.wait_for_latest_osdmap()
    rbd.RBD().pool_init(cluster.open_ioctx(POOL), False)


def create_file_system():
    cluster = connect()
    for pool in ("metadata", "data"):
        command(cluster, "osd pool create", pool=pool, pg_num=8, pgp_num=8)
    command(cluster, "fs new", fs_name="cephfs", metadata="metadata", data="data")
    # An expired session would free a client's files and hide a missing fence.
    for timeout in ("session_timeout", "session_autoclose"):
        command(cluster, "fs set", fs_name="cephfs", var=timeout, val="3600")
    while not any(mds["state"] == "up:active" for mds in query(cluster, "fs get", fs_name="cephfs")["mdsmap"]["info"].values()):
        time.sleep(RETRY_INTERVAL)


def blocklist(operation, cidr, seconds=None):
    expiry = {"expire": float(seconds)} if seconds else {}
    command(connect(), "osd blocklist", range="range", blocklistop=operation, addr=cidr, **expiry)


def list_blocklist():
    emit(query(connect(), "osd dump")["range_blocklist"])


def osd_epoch():
    emit(query(connect(), "osd dump")["epoch"])


def create_image(name):
    """Creates an image, and prints the primary OSD of each of its objects."""
    cluster = connect()
    pool = cluster.open_ioctx(POOL)
    # With exclusive-lock, a successor would blocklist its predecessor and hide a missing fence.
    rbd.RBD().create(pool, name, OBJECTS * OBJECT_SIZE, ORDER, old_format=False, features=rbd.RBD_FEATURE_LAYERING)
    with rbd.Image(pool, name, read_only=True) as image:
        prefix = image.block_name_prefix()
    emit([query(cluster, "osd map", pool=POOL, object=f"{prefix}.{n:016x}")["acting_primary"] for n in range(OBJECTS)])


def records(image):
    for obj in range(OBJECTS):
        data = image.read(obj * OBJECT_SIZE, OBJECT_SIZE)
        used = -(-len(data.rstrip(b"\0")) // RECORD.size)
        for slot, (writer, number) in enumerate(RECORD.iter_unpack(data[: used * RECORD.size])):
            if writer:
                yield {"writer": writer, "number": number, "object": obj, "slot": slot}


def read_image(name):
    cluster = connect()
    with rbd.Image(cluster.open_ioctx(POOL), name, read_only=True) as image:
        emit(list(records(image)))


class Session:
    """A connection with an open image. It connects on first use."""

    def __init__(self, name, monitor):
        self.monitor = monitor
        self.name = name
        self.closers = []
        self.opened = None

    def image(self):
        if self.opened is None:
            self.close()
            cluster = connect(self.monitor)
            self.closers.append(cluster.shutdown)
            # Like the kernel's client when it maps an image. An OSD delays a request until it has
            # the sender's map, and with it every earlier blocklist entry.
            cluster.wait_for_latest_osdmap()
            pool = cluster.open_ioctx(POOL)
            self.closers.append(pool.close)
            self.opened = rbd.Image(pool, self.name)
            self.closers.append(self.opened.close)
        return self.opened

    def close(self):
        self.opened = None
        while self.closers:
            try:
                self.closers.pop()()
            except (rados.Error, rbd.Error):
                pass  # A blocklisted client cannot close its image cleanly.

    def retry(self, operation):
        """Calls operation with the image until it succeeds, and reports each error."""
        errors = 0
        while True:
            try:
                return operation(self.image())
            except (rados.Error, rbd.Error) as error:
                blocklisted = getattr(error, "errno", None) == errno.ESHUTDOWN
                emit({"event": "refused" if blocklisted else "failed", "error": str(error)})
            errors += 1
            if errors % RECONNECT_AFTER == 0:
                self.close()
            time.sleep(RETRY_INTERVAL)


def write(name, writer, monitor=""):
    """Finds the end of each log once, and then appends as if there were no other writer."""
    session, writer = Session(name, monitor), int(writer)
    ends = [0] * OBJECTS
    for record in session.retry(lambda image: list(records(image))):
        ends[record["object"]] = record["slot"] + 1
    emit({"event": "opened", "ends": ends})
    number = 0
    while True:
        obj = number % OBJECTS
        slot = ends[obj]
        if slot == SLOTS:
            sys.exit("the image is full")
        number += 1
        session.retry(lambda image: image.write(RECORD.pack(writer, number), obj * OBJECT_SIZE + slot * RECORD.size))
        emit({"event": "acknowledged", "record": {"writer": writer, "number": number, "object": obj, "slot": slot}})
        ends[obj] += 1
        time.sleep(WRITE_INTERVAL)


SUBCOMMANDS = {
    "register-osds": register_osds,
    "create-pool": create_pool,
    "create-file-system": create_file_system,
    "blocklist": blocklist,
    "list-blocklist": list_blocklist,
    "osd-epoch": osd_epoch,
    "create-image": create_image,
    "read-image": read_image,
    "write": write,
}

SUBCOMMANDS[sys.argv[1]](*sys.argv[2:])
