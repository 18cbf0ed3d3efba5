"""Prints as JSON what cloudbase-init and the AWS SDK read at 169.254.169.254, and posts a password."""

import json

from botocore.utils import IMDSRegionProvider
from botocore.session import Session
from cloudbaseinit import conf
from cloudbaseinit.metadata.services.ec2service import EC2Service
from cloudbaseinit.metadata.services.httpservice import HttpService

conf.CONF([])


def loaded(service):
    assert service.load()
    return {
        "id": service.get_instance_id(),
        "name": service.get_host_name(),
        "keys": sorted(service.get_public_keys()),
        "userData": service.get_user_data().decode(),
    }


openstack = HttpService()
seen = {"openstack": loaded(openstack), "ec2": loaded(EC2Service())}
network = openstack.get_network_details_v2()
seen["links"] = [[link.id, link.type, link.mac_address, link.vlan_id] for link in network.links]
seen["networks"] = [[one.link, one.address_cidr, one.routes, one.dns_nameservers] for one in network.networks]
seen["admin"] = [openstack.get_admin_username(), openstack.get_admin_password()]
seen["password"] = [
    openstack.can_post_password,
    openstack.is_password_set,
    openstack.post_password(b"c2VjcmV0"),
    openstack.is_password_set,
]
seen["region"] = IMDSRegionProvider(Session()).provide()
print(json.dumps(seen))
