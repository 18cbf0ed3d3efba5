#part-handler
"""Vendor-data for a VM with a cloud-init drive: adds the boot files of the VM's host in metad.

An #include-once would be shorter. But if it fails, cloud-init makes neither users nor SSH host keys.
And it can't read a gzipped file back at the next boot.

Don't edit this file: each upgrade of the package replaces it.
"""

import http.client
import json
import logging
import os
import sys
import time
import urllib.parse

from cloudinit import safeyaml, util

ADDRESS = "169.254.169.254"
REPORT_URL = "http://%s/phone-home" % ADDRESS
FILES = ("meta-data", "vendor-data", "user-data")
WAIT_SECONDS = 120
# In an outage, the gateway holds a request for 30 seconds.
REQUEST_SECONDS = 35
PAUSE_SECONDS = 2
FAILURE = "metad: this VM has only the settings of its drive. To ask again, run: cloud-init clean --reboot"
# In place of the host's files. The script makes `cloud-init status` show an error.
FAILED = {"meta-data": b"{}", "vendor-data": b"", "user-data": ("#!/bin/sh\necho '%s' >&2\nexit 1\n" % FAILURE).encode()}
FREQUENCIES = {"text/x-shellscript-" + name: name for name in ("per-boot", "per-instance", "per-once")}
# This snippet is vendor-data too, and the next boot must run it.
KEEP_SNIPPET = b'#cloud-config-jsonp\n[{"op": "add", "path": "/vendor_data", "value": {"enabled": true}}]'
LOG = logging.getLogger("metad")

# cloud-init reads these. It rebuilds its configuration at each boot, so each boot needs the files.
handler_version = 2
frequency = "always"


class Refused(Exception):
    """A response that a retry would not change."""


def list_types():
    return []


def handle_part(cloud, content_type, _filename, _payload, occasion):
    # A part handler in the host's user-data gets the same module name.
    sys.modules.pop(__name__, None)
    if content_type != "__begin__":
        return
    folder = os.path.join(cloud.get_ipath(), "metad")
    if occasion == "once-per-instance":
        os.makedirs(folder, mode=0o700, exist_ok=True)
    # Without the folder, the VM was set up before it got this snippet. cloud-init would apply only some of the settings.
    if os.path.isdir(folder):
        files = load_once(os.path.join(folder, "files.json"))
        if files == FAILED:
            LOG.warning(FAILURE)
        # A data source from cloud-init's own cache has the files already.
        if not getattr(cloud.datasource, "has_metad_files", False):
            add_files(cloud.datasource, files)
        name_host_in_report(cloud.datasource, json.loads(files["meta-data"]).get("instance-id"))


def load_once(path):
    """Stores a failure too, so that no reboot waits for metad."""
    if not os.path.exists(path):
        # Latin-1 keeps any bytes.
        texts = {name: content.decode("latin-1") for name, content in fetch_all().items()}
        with open(path + ".new", "w") as file:
            json.dump(texts, file)
            file.flush()
            os.fsync(file.fileno())
        os.rename(path + ".new", path)
    with open(path) as file:
        return {name: text.encode("latin-1") for name, text in json.load(file).items()}


def fetch_all():
    """Returns all files, or FAILED."""
    deadline = time.monotonic() + WAIT_SECONDS
    while True:
        try:
            return {name: fetch("GET", "/nocloud/" + name) for name in FILES}
        except (OSError, http.client.HTTPException, Refused) as error:
            if isinstance(error, Refused) or time.monotonic() >= deadline:
                LOG.warning("metad: no boot files from %s: %s", ADDRESS, error)
                return FAILED
            LOG.info("metad: waiting for %s: %s", ADDRESS, error)
        time.sleep(PAUSE_SECONDS)


def fetch(method, path, headers=None):
    connection = http.client.HTTPConnection(ADDRESS, timeout=REQUEST_SECONDS)
    try:
        connection.request(method, path, headers={"User-Agent": "Cloud-Init/metad-snippet", **(headers or {})})
        response = connection.getresponse()
        if response.status == 200:
            return response.read()
        if response.status == 401 and headers is None:
            token = fetch("PUT", "/latest/api/token", {"X-Metad-Token-TTL-Seconds": "60"})
            return fetch(method, path, {"X-Metad-Token": token.strip()})
        # A restore or a new key can end a token while the gateway holds its request.
        may_pass = response.status >= 500 or response.status in (401, 429)
        raise (OSError if may_pass else Refused)("%s got the status %d" % (path, response.status))
    finally:
        connection.close()


def add_files(source, files):
    """cloud-init ranks the drive's user-data over vendordata2, and that over vendor-data."""
    user_data = split(source, files["user-data"], "metad-2-")
    vendor_parts = []
    if allows_vendor_data(user_data):
        vendor_parts = split(source, files["vendor-data"], "metad-1-").get_payload()
    else:
        user_data.attach(split(source, KEEP_SNIPPET, "metad-3-").get_payload(0))
    source.vendordata2 = user_data
    source.vendordata2_raw = files["user-data"]
    # cloud-init is walking through this message, and comes to the new parts next.
    for part in vendor_parts:
        source.get_vendordata().attach(part)
    source.metadata = {**json.loads(files["meta-data"]), **source.metadata}
    source.has_metad_files = True
    # Jinja reads its variables from the file that this writes.
    source.persist_instance_data()


def name_host_in_report(source, instance_id):
    """phone_home posts the drive's instance id, which no node knows. So its URL gets that of the host."""

    def activate(cfg, is_new_instance):
        # cloud-init pickles the source next, and can't pickle this function.
        del source.activate
        source.activate(cfg, is_new_instance)
        report = cfg.get("phone_home")
        if instance_id and isinstance(report, dict) and report.get("url") == REPORT_URL:
            url = REPORT_URL + "?" + urllib.parse.urlencode({"instance_id": instance_id})
            # This file ranks first, and cloud-init writes it anew at each boot.
            path = source.paths.get_ipath_cur("cloud_config")
            config = {**util.read_conf(path), "phone_home": {**report, "url": url}}
            util.write_file(path, "#cloud-config\n" + safeyaml.dumps(config), 0o600)

    # cloud-init calls it when all files are rendered and merged.
    source.activate = activate


def allows_vendor_data(user_data):
    """cloud-init has checked `vendor_data: {enabled: false}` before the host's user-data arrived."""
    enabled = None
    for part in user_data.get_payload():
        text = util.fully_decoded_payload(part) if part.get_content_type() == "text/cloud-config" else ""
        setting = util.load_yaml(text, default={}).get("vendor_data") if "vendor_data" in text else None
        # In files that metad has joined, the first value stays.
        if isinstance(setting, dict) and (enabled is None or "no_replace" not in part.get("Merge-Type", "")):
            enabled = setting.get("enabled", enabled)
    return enabled is None or util.is_true(enabled)


def split(source, content, prefix):
    """Returns a multi-part message. The scripts of both files share a folder, so their names get a prefix."""
    message = source.ud_proc.process(content)
    for part in message.get_payload():
        part.set_param("filename", prefix + part.get_filename(""), "Content-Disposition")
        # cloud-init puts such scripts of a vendor into a folder that it never runs.
        frequency_folder = FREQUENCIES.get(part.get_content_type())
        if frequency_folder:
            path = os.path.join(source.paths.get_cpath("scripts"), frequency_folder, util.clean_filename(part.get_filename()))
            util.write_file(path, util.dos2unix(util.fully_decoded_payload(part)), 0o700)
    return message
