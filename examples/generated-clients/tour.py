import os

from metad import AuthenticatedClient
from metad.api.data import get_data, merge_data
from metad.api.mapping import get_mapping, merge_mapping
from metad.api.rule import get_rules, set_rules
from metad.models import Rules

client = AuthenticatedClient(os.environ["METAD_URL"], os.environ["METAD_TOKEN"])
host = "192.0.2.1"

merge_data.sync("nodes/python", client=client, body={"zone": "a"})
merge_mapping.sync(host, client=client, body={"node": "/nodes/python"})
set_rules.sync(client=client, body=Rules.from_dict({host: [{"path": "/nodes/python", "mode": 1}]}))

print("data", get_data.sync("nodes/python/zone", client=client))
print("mapping", get_mapping.sync(f"{host}/node", client=client))
print("rule", get_rules.sync(client=client, hosts=[host])[host][0].path)
