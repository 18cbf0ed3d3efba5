"""Runs cloud-init's OpenStack reader against a URL, and prints the user-data that it got.

Usage: read-openstack.py URL GUEST_ADDRESS
After meta_data.json, it prints "paused", and waits for the end of its input.
"""

import sys

from cloudinit.sources import DataSource
from cloudinit.sources.helpers.openstack import MetadataReader


class PausingReader(MetadataReader):
    def _path_read(self, path, decode=False):
        content = super()._path_read(path, decode)
        if path.endswith("/meta_data.json"):
            print("paused", flush=True)
            sys.stdin.read()
        return content


def bind_to_guest(event, args):
    """The nodes take 127.0.0.1 for the proxy, so the guest needs another address."""
    if event == "socket.connect":
        args[0].bind((sys.argv[2], 0))


sys.addaudithook(bind_to_guest)
reader = PausingReader(sys.argv[1], timeout=DataSource.url_timeout, retries=DataSource.url_retries)
print((reader.read_v2().get("userdata") or b"no user-data").decode())
