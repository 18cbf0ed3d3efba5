"""Runs cloud-init's stages up to its merged configuration, for the boot in each JSON argument, and prints what came of it."""

import base64
import glob
import http.server
import json
import logging
import shutil
import subprocess
import sys
import threading

from cloudinit import sources, stages, util
from cloudinit.cmd import main

CLOUD = "/var/lib/cloud"
requests, warnings = [], []


class Metad(http.server.BaseHTTPRequestHandler):
    def do_PUT(self):
        self.send_response(200 if self.headers["X-Metad-Token-TTL-Seconds"] else 400)
        self.end_headers()
        self.wfile.write(b"token" if len(requests) > 1 else b"of an old key")

    def do_GET(self):
        requests.append(self.path)
        statuses = [200] if self.headers["X-Metad-Token"] == "token" else boot["statuses"]
        self.send_response(statuses[min(len(requests), len(statuses)) - 1])
        self.end_headers()
        self.wfile.write(base64.b64decode(boot["files"].get(self.path.split("/")[-1], "")))


class Listener(logging.Handler):
    def emit(self, record):
        warnings.append(record.getMessage())


def run_stages():
    init = stages.Init(ds_deps=[sources.DEP_FILESYSTEM])
    init.initialize()
    init.purge_cache(rm_instance_lnk=not boot["trustsCache"])
    init.fetch(existing="trust")
    main._maybe_persist_instance_data(init)
    init.instancify()
    init.update()
    once = "once-per-instance"
    if not init.cloudify().run("consume_data", init.consume_data, args=[once], freq=once)[0]:
        init.consume_data("always")
    init.activate_datasource()
    # The later stages read the configuration anew.
    init._reset()
    return init


logging.getLogger().addHandler(Listener(logging.WARNING))
server = http.server.HTTPServer(("127.0.0.1", 80), Metad)
threading.Thread(target=server.serve_forever, daemon=True).start()
util.write_file("/etc/cloud/cloud.cfg.d/test.cfg", "datasource_list: [NoCloud]\ndatasource: {NoCloud: {fs_label: null}}")
for boot in map(json.loads, sys.argv[1:]):
    requests.clear()
    warnings.clear()
    shutil.rmtree("/run/cloud-init", ignore_errors=True)
    util.ensure_dir("/run/cloud-init")
    sys.modules.pop("part-handler-000", None)
    for name, text in boot["drive"].items():
        util.write_file(f"{CLOUD}/seed/nocloud/{name}", text)
    init = run_stages()
    paths = sorted(glob.glob(CLOUD + "/instance/scripts/vendor/*")) + glob.glob(CLOUD + "/scripts/per-boot/*")
    scripts = [subprocess.getstatusoutput(path) for path in paths]
    keys = init.datasource.get_public_ssh_keys()
    print(json.dumps({"config": init.cfg, "keys": keys, "scripts": scripts, "requests": len(requests), "warnings": warnings}))
