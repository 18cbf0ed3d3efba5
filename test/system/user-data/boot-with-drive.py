"""Runs cloud-init's stages for each boot in a JSON list, with a mock of metad on loopback, and prints what came of each."""

import base64
import copy
import glob
import http.server
import json
import os
import re
import shutil
import sys
import threading
import traceback
from pathlib import Path

import jsonschema  # Otherwise each stage would import it again.
from cloudinit import stages, util
from cloudinit.cmd import main

CLOUD = "/var/lib/cloud"
IMAGE = {
    "datasource_list": ["NoCloud"],
    "datasource": {"NoCloud": {"fs_label": None}},
    "network": {"config": "disabled"},
    "preserve_hostname": True,
    "output": {"all": []},
    "cloud_init_modules": ["bootcmd", "write_files", "runcmd"],
    "cloud_final_modules": ["scripts_vendor", "scripts_per_once", "scripts_per_boot", "scripts_per_instance", "scripts_user"],
}
requests = []


class Metad(http.server.BaseHTTPRequestHandler):
    def do_PUT(self):
        self.send_response(200 if self.headers["X-Metad-Token-TTL-Seconds"] else 400)
        self.end_headers()
        self.wfile.write(b"token" if len(requests) > 1 else b"of an old key")

    def do_GET(self):
        requests.append(self.path)
        statuses = [200] if self.headers["X-Metad-Token"] == "token" else boot.get("statuses", [200])
        self.send_response(statuses[min(len(requests), len(statuses)) - 1])
        self.end_headers()
        self.wfile.write(base64.b64decode(boot["files"].get(self.path.split("/")[-1], "")))


def run(command, output):
    """Each command is a process, as in a boot. The processes share the slow imports."""
    if os.fork() == 0:
        os.dup2(os.open(output, os.O_WRONLY | os.O_APPEND | os.O_CREAT), 1)
        sys.argv = ["cloud-init", *command.split()]
        try:
            main.main()
        except Exception:
            traceback.print_exc()
        finally:
            sys.stdout.flush()
            os._exit(0)
    os.wait()


def read(path):
    return Path(path).read_text(errors="replace")


# cloud-init parses the same configuration files dozens of times, which would take most of the test's time.
load_yaml = util.load_yaml
image_files = {read(path): load_yaml(read(path)) for path in ["/etc/cloud/cloud.cfg", *glob.glob("/etc/cloud/cloud.cfg.d/*.cfg")]}
util.load_yaml = lambda text, *args, **options: copy.deepcopy(image_files.get(text)) or load_yaml(text, *args, **options)

server = http.server.HTTPServer(("127.0.0.1", 80), Metad)
threading.Thread(target=server.serve_forever, daemon=True).start()
for boot in json.load(sys.stdin):
    requests.clear()
    for folder in ["/run/cloud-init", "/run/test", CLOUD + "/seed"] + ([CLOUD] if boot.get("hasNewDisk") else []):
        shutil.rmtree(folder, ignore_errors=True)
    util.ensure_dirs(["/run/cloud-init", "/run/test"])
    util.write_file("/var/log/cloud-init.log", "")
    util.write_file("/etc/cloud/cloud.cfg.d/test.cfg", json.dumps({**IMAGE, **boot.get("image", {})}))
    for name, content in boot["drive"].items():
        util.write_file(f"{CLOUD}/seed/nocloud/{name}", base64.b64decode(content))
    # cloud-init trusts its cache with a seed folder, but reads a real drive at each boot.
    if not boot.get("trustsCache"):
        util.del_file(CLOUD + "/instance/obj.pkl")
    for stage in ("init --local", "init", "modules --mode final"):
        run(stage, "/run/test/output")
    run("status", "/run/test/status")
    init = stages.Init()
    paths = glob.glob(CLOUD + "/scripts/per-*/*") + glob.glob("/run/test/files/*")
    for folder in ("scripts", "scripts/vendor", "boothooks"):
        paths += glob.glob(f"{CLOUD}/instance/{folder}/*")
    outcome = {
        "config": init.cfg,
        "keys": init._restore_from_cache().get_public_ssh_keys(),
        "output": [line for line in read("/run/test/output").splitlines() if not line.startswith("Cloud-init v.")],
        "files": {path: read(path) for path in paths if os.path.isfile(path)},
        "status": read("/run/test/status").split()[-1],
        "requests": len(requests),
        "warnings": re.findall(r"\[WARNING\]: (.*)", read("/var/log/cloud-init.log")),
    }
    print(json.dumps(outcome), flush=True)
