#part-handler
"""Vendor-data for a VM with a cloud-init drive: adds the boot files of the VM's host in metad.

It passes the files to cloud-init's own handlers, so that they behave like the files of a data source.

An #include-once would be shorter. But if it fails, cloud-init makes neither users nor SSH host keys.
And it can't read a gzipped file back at the next boot.

Don't edit this file: each upgrade of the package replaces it.
"""

import glob
import http.client
import importlib
import json
import logging
import os
import re
import sys
import time
import urllib.parse

from cloudinit import safeyaml, stages, util

ADDRESS = "169.254.169.254"
REPORT_URL = "http://%s/phone-home" % ADDRESS
FILES = ("meta-data", "vendor-data", "user-data")
WAIT_SECONDS = 120
# In an outage, the gateway holds a request for 30 seconds.
REQUEST_SECONDS = 35
PAUSE_SECONDS = 2
FAILURE = "metad: this VM has only the settings of its drive. To ask again, run: cloud-init clean --reboot"
# Stored in place of the host's files after a failure. Guests keep this value across upgrades, so it must not change.
FAILED = {"meta-data": b"{}", "vendor-data": b"", "user-data": ("#!/bin/sh\necho '%s' >&2\nexit 1\n" % FAILURE).encode()}
FIRST_BOOT = "once-per-instance"
LOG = logging.getLogger("metad")

# cloud-init reads these. It rebuilds its configuration at each boot, so each boot needs the files.
handler_version = 2
frequency = "always"


class Refused(Exception):
    """A response that a retry would not change."""


def list_types():
    # No part has this type. However, cloud-init sends "__end__" only to a handler that has a type.
    return ["text/x-metad"]


def handle_part(cloud, content_type, _filename, _payload, occasion):
    # At "__end__", cloud-init has written the drive's configuration, and won't overwrite our changes during this boot.
    if content_type != "__end__":
        return
    path = os.path.join(cloud.get_ipath(), "metad", "files.json")
    # Without the folder, the VM was set up before it got this snippet. cloud-init would apply only some of the settings.
    if occasion != FIRST_BOOT and not os.path.isdir(os.path.dirname(path)):
        return
    try:
        files = load_once(path)
        if files == FAILED:
            report_failure(cloud.datasource)
        else:
            apply_files(cloud.datasource, files, occasion)
    except Exception as error:
        util.logexc(LOG, "metad: cannot apply the host's boot files: %s", error)
        report_failure(cloud.datasource)
        # A later boot would apply only some of the settings, and then report success.
        if occasion == FIRST_BOOT:
            store(path, FAILED)


def load_once(path):
    """Stores a failure too, so that no reboot waits for metad."""
    if not os.path.exists(path):
        os.makedirs(os.path.dirname(path), mode=0o700, exist_ok=True)
        store(path, fetch_all())
    with open(path) as file:
        return {name: text.encode("latin-1") for name, text in json.load(file).items()}


def store(path, files):
    with open(path + ".new", "w") as file:
        # Latin-1 keeps any bytes.
        json.dump({name: content.decode("latin-1") for name, content in files.items()}, file)
        file.flush()
        os.fsync(file.fileno())
    os.rename(path + ".new", path)
    folder = os.open(os.path.dirname(path), os.O_RDONLY)
    try:
        os.fsync(folder)
    finally:
        os.close(folder)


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


def apply_files(source, files, occasion):
    meta_data = json.loads(files["meta-data"])
    user_data, vendor_data = split(source, files["user-data"]), split(source, files["vendor-data"])
    source.metadata = {**meta_data, **source.metadata}
    # Jinja reads its variables from the file that this writes.
    source.persist_instance_data()
    remove_legacy_files(source.paths)

    init = new_init(source)
    avoid_names_of_drive(source, user_data)
    vendor_options = init.cfg["vendor_data"]
    vendor_options.update(consume(init, user_data, init._default_handlers(), "cloud_config", occasion))
    if util.is_true(vendor_options.get("enabled")):
        consume_vendor_data(init, vendor_data, occasion, vendor_options.get("disabled_handlers"))

    config = new_init(source).cfg
    if occasion == FIRST_BOOT and glob.glob(source.paths.get_ipath_cur("vendor_scripts") + "/*"):
        require_module(source, config, "cloud_final_modules", "scripts_vendor")
    # phone_home posts the drive's instance id, which no node knows. So its URL gets the instance id of the host.
    report, instance_id = config.get("phone_home"), meta_data.get("instance-id")
    if instance_id and isinstance(report, dict) and report.get("url") == REPORT_URL:
        url = REPORT_URL + "?" + urllib.parse.urlencode({"instance_id": instance_id})
        override(source, "phone_home", {**report, "url": url})


def new_init(source):
    """Returns cloud-init's object for running handlers. Its `cfg` merges the configuration files at the first access."""
    init = stages.Init()
    init.datasource = source
    return init


def split(source, content):
    """Returns a multi-part message, with includes and archives expanded."""
    message = source.ud_proc.process(content)
    for part in list(message.get_payload()):
        # cloud-init skips other parts with invalid UTF-8, but such a handler would stop it in the middle of the file.
        if part.get_content_type() == "text/part-handler" and re.search(r"[\udc80-\udcff]", util.fully_decoded_payload(part)):
            LOG.warning("metad: skipping the part handler %s; save it as UTF-8, and encode the part as base64", part.get_filename())
            message.get_payload().remove(part)
    return message


def remove_legacy_files(paths):
    """The snippet of 0.8.0 stored the host's files under other names. If they stayed, scripts would run twice."""
    scripts = glob.glob(paths.get_cpath("scripts") + "/per-*/metad-[12]-*")
    scripts += glob.glob(paths.get_ipath_cur("vendor_scripts") + "/metad-[12]-*")
    for path in scripts + [os.path.join(paths.get_ipath_cur(), "vendor2-cloud-config.txt")]:
        util.del_file(path)


def avoid_names_of_drive(source, user_data):
    """Renames each script of the host that would overwrite a script of the drive."""

    def scripts_in(message):
        return [part for part in message.walk() if re.search("shellscript|jinja", part.get_content_type())]

    taken = {util.clean_filename(part.get_filename()) for part in scripts_in(source.get_userdata())}
    for part in scripts_in(user_data):
        if util.clean_filename(part.get_filename()) in taken:
            part.set_param("filename", part.get_filename() + "-metad", "Content-Disposition")


def consume_vendor_data(init, message, occasion, excluded):
    # cloud-init puts a vendor's per-boot, per-instance and per-once scripts into a folder that it never runs.
    # So these scripts go to the handlers for user-data, with a prefix that keeps their names apart.
    for part in message.get_payload():
        if part.get_content_type().startswith("text/x-shellscript-per-"):
            part.set_param("filename", "00-vendor-" + util.clean_filename(part.get_filename()), "Content-Disposition")
    by_frequency = [handler for handler in init._default_handlers() if hasattr(handler, "script_frequency")]
    consume(init, message, by_frequency + init._default_vendordata_handlers(), "vendor_cloud_config", occasion, excluded)


def consume(init, message, handlers, config_name, occasion, excluded=None):
    """Runs the handlers, and merges the resulting cloud-config below the drive's. Returns its options for vendor-data."""
    # cloud-init numbers the part handlers of each file from zero, so Python would reuse the modules of the previous file.
    for name in [name for name in sys.modules if name.startswith("part-handler-")]:
        del sys.modules[name]
    importlib.invalidate_caches()
    path = init.paths.get_ipath_cur(config_name)
    config = util.read_conf(path)
    try:
        init._do_handlers(message, handlers, occasion, excluded)
        host_config = util.read_conf(path)
        # This snippet is vendor-data too. If these options were stored, they could disable it at the next boot.
        options = host_config.pop("vendor_data", {})
        if not isinstance(options, dict):
            options = {"enabled": False}
        if "prefix" in options:
            host_config["vendor_data"] = {"prefix": options["prefix"]}
        config = util.mergemanydict([config, host_config])
        return options
    finally:
        write_config(path, config)


def report_failure(source):
    """cloud-init only logs a handler's exceptions. A failing command makes `cloud-init status` show an error."""
    LOG.warning(FAILURE)
    config = new_init(source).cfg
    override(source, "bootcmd", [*(config.get("bootcmd") or []), "echo '%s' >&2; exit 1" % FAILURE])
    require_module(source, config, "cloud_init_modules", "bootcmd")


def require_module(source, config, stage, name):
    """Adds a module to a stage that does not list it, before any module that runs scripts."""
    modules = config.get(stage) or []
    # An entry is a name, a list or a map, and the name may have hyphens.
    entries = [str(module).replace("-", "_") for module in modules]
    if not any(name in entry for entry in entries):
        index = next((i for i, entry in enumerate(entries) if "scripts_" in entry), len(modules))
        override(source, stage, [*modules[:index], name, *modules[index:]])


def override(source, key, value):
    """Sets a top-level key of the configuration for this boot."""
    path = source.paths.get_ipath_cur("cloud_config")
    # cloud-init validates the user's file, and might warn about values that we have copied from the image's configuration.
    if key not in util.read_conf(path):
        path = source.paths.get_ipath_cur("vendor_cloud_config")
    write_config(path, {**util.read_conf(path), key: value})


def write_config(path, config):
    util.write_file(path, "#cloud-config\n" + safeyaml.dumps(config) if config else "", 0o600)
