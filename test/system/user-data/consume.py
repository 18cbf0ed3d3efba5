"""Gives each user-data in a JSON list to the installed cloud-init, runs its scripts, and prints what came of it."""

import base64
import json
import logging
import os
import shutil
import sys

from cloudinit import helpers, stages, subp, util
from cloudinit.settings import PER_INSTANCE
from cloudinit.sources.DataSourceNone import DataSourceNone

CLOUD, EFFECTS = "/run/cloud", "/run/effects"
SYSTEM = {"distro": "debian", "paths": {"cloud_dir": CLOUD, "run_dir": CLOUD + "/run"}}
complaints = []


class Listener(logging.Handler):
    def emit(self, record):
        complaints.append(record.getMessage()[:200])


def consume(user_data):
    init = stages.Init()
    init._cfg = {"system_info": SYSTEM}
    config = {"userdata_raw": user_data, "metadata": {"instance-id": "i-1", "role": "web"}}
    source = DataSourceNone({"datasource": {"None": config}}, init.distro, helpers.Paths(SYSTEM["paths"]))
    source._get_data()
    init.datasource, init._paths = source, helpers.Paths(SYSTEM["paths"], source)
    os.makedirs(init.paths.get_ipath())
    os.symlink(init.paths.get_ipath(), init.paths.instance_link)
    variables = {"ds": {"meta_data": source.metadata}}
    util.write_file(init.paths.get_runpath("instance_data_sensitive"), json.dumps(variables))
    init._consume_userdata(PER_INSTANCE)
    with open(init.paths.get_ipath("cloud_config")) as merged:
        values = util.load_yaml(merged.read(), default={})
    util.append_file(EFFECTS, "".join(f"{key}={value}\n" for key, value in values.items()))
    for folder in (init.paths.get_ipath("scripts"), CLOUD + "/scripts/per-boot"):
        try:
            subp.runparts(folder)
        except RuntimeError as error:
            complaints.append(str(error))
    return json.loads(json.dumps(values, default=str, skipkeys=True), parse_constant=str)


logging.getLogger().addHandler(Listener(logging.WARNING))
files = json.load(sys.stdin)
# Scripts inherit the standard output.
results = os.fdopen(os.dup(1), "w")
os.dup2(os.open("/dev/null", os.O_WRONLY), 1)
os.dup2(1, 2)
for file in files:
    shutil.rmtree(CLOUD, ignore_errors=True)
    util.write_file(EFFECTS, "")
    complaints.clear()
    config = None
    try:
        config = consume(base64.b64decode(file))
    except Exception as error:
        complaints.append(repr(error))
    with open(EFFECTS, errors="replace") as effects:
        print(json.dumps({"effects": effects.read().splitlines(), "config": config, "complaints": complaints}), file=results, flush=True)
