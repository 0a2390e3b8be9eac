"""CephFS client of package ceph. Each line of input names one of OPERATIONS, and gets one line of JSON in reply."""

import fcntl
import functools
import json
import os
import stat
import sys

import cephfs

fs = cephfs.LibCephFS(conffile=os.environ["CEPH_CONF"])


@functools.cache
def descriptor(path):
    """Opens a file and keeps it open, so that a write needs no request to the metadata server."""
    return fs.open(path, os.O_RDWR | os.O_CREAT, 0o644)


def buffer(path, text):
    fs.write(descriptor(path), text.encode(), 0)


def write(path, text):
    buffer(path, text)
    fs.fsync(descriptor(path), 0)


def chmod(path, mode):
    fs.chmod(path, int(mode, 8))
    fs.sync_fs()  # A client with exclusive capabilities first changes only its cache.


def describe(name):
    status = fs.stat(name)
    text = f"{name.decode()} {stat.filemode(status.st_mode)}"
    if stat.S_ISREG(status.st_mode):
        file = fs.open(name, os.O_RDONLY)
        text += " " + fs.read(file, 0, status.st_size).decode()
        fs.close(file)
    return text


def show():
    """Returns the name, mode and contents of each entry in the working directory."""
    with fs.opendir(b".") as directory:
        names = [entry.d_name for entry in iter(directory.readdir, None)]
    return ", ".join(describe(name) for name in sorted(names) if name not in (b".", b".."))


OPERATIONS = {
    "mount": fs.mount,
    "cd": fs.chdir,
    "show": show,
    "lock": lambda path: fs.flock(descriptor(path), fcntl.LOCK_EX, os.getpid()),
    "try-lock": lambda path: fs.flock(descriptor(path), fcntl.LOCK_EX | fcntl.LOCK_NB, os.getpid()),
    "buffer": buffer,
    "write": write,
    "truncate": lambda path, size: fs.ftruncate(descriptor(path), int(size)),
    "chmod": chmod,
    "mkdir": lambda path: fs.mkdir(path, 0o755),
    "rename": fs.rename,
    "unlink": fs.unlink,
}

for line in sys.stdin:
    operation, *args = line.split()
    try:
        reply = {"result": str(OPERATIONS[operation](*args))}
    except cephfs.OSError as error:
        reply = {"errno": abs(error.errno)}
    print(json.dumps(reply), flush=True)
