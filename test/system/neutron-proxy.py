"""Runs the metadata handlers of Neutron and OVN on loopback. Only their look-up of ports is replaced.

Usage: neutron-proxy.py CONFIG_FILE NEUTRON_PORT OVN_PORT
"""

import socketserver
import sys
import threading
from unittest import mock

from neutron.agent.metadata import agent
from neutron.agent.ovn.metadata import server_socket
from neutron.conf.agent.metadata import config
from oslo_config import cfg


def get_port(self, remote_address, network_id=None, **others):
    return f"instance-{network_id}", f"project-{network_id}"


cfg.CONF.register_opts(config.METADATA_PROXY_HANDLER_OPTS)
cfg.CONF(["--config-file", sys.argv[1]])
agent.MetadataPluginAPI = mock.Mock()
agent.context = mock.Mock()

for module, port in zip([agent, server_socket], sys.argv[2:]):
    handler = type("Handler", (module.MetadataProxyHandler,), {"_conf": cfg.CONF, "get_port": get_port})
    server = socketserver.ThreadingTCPServer(("127.0.0.1", int(port)), handler)
    threading.Thread(target=server.serve_forever).start()
print("listening", flush=True)
threading.Event().wait()
