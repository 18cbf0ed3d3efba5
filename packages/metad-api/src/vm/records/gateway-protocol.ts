// What a gateway and a node say to each other: see integrations/gateway/PROTOCOL.md.
// The other side is integrations/gateway/relay.

/** The ALPN protocol with which a connection to the manage port requests the metadata API, over HTTP/2. */
export const GATEWAY_PROTOCOL = 'metad-gateway/2';

/** The guest's NIC, as `MAC@NETWORK`. A response repeats it, and a gateway relays no response without it. */
export const NIC_HEADER = 'x-metad-gateway-nic';
/** Only for a NIC in an assigned network: `BRIDGE[:VLAN][@HANDOVER]`, with a percent-encoded bridge. */
export const SEGMENT_HEADER = 'x-metad-gateway-segment';
/** The IP address that the guest used. */
export const GUEST_ADDRESS_HEADER = 'x-metad-gateway-address';
/** The name of the VM, percent-encoded. */
export const VM_HEADER = 'x-metad-gateway-vm';
/** The UUID of the VM, in lower case. */
export const UUID_HEADER = 'x-metad-gateway-uuid';
/** The other NICs of the VM, as `MAC@NETWORK[=SEGMENT]`, separated by commas. */
export const OTHER_NICS_HEADER = 'x-metad-gateway-nics';
/** See `KnownVm.otherMacs`. They are separated by commas. */
export const OTHER_MACS_HEADER = 'x-metad-gateway-macs';
export const MAC = /^(?:[\da-f]{2}:){5}[\da-f]{2}$/;
/** See `KnownVm.home`. */
export const HOME_HEADER = 'x-metad-gateway-home';
/** In a request and in a response: see tenant-mark.ts. */
export const MARK_HEADER = 'x-metad-gateway-mark';
/** The tags of the VM, separated by commas. */
export const TAGS_HEADER = 'x-metad-gateway-tags';
/** See `EnrollHost.proof`. */
export const PROOF_HEADER = 'x-metad-gateway-proof';
export const PROOF = /^[\da-f]{32}$/;
/** The digest of the gateway's report of its running VMs. A node that does not have the report responds to the probe with `wantsVms`. */
export const REPORT_HEADER = 'x-metad-gateway-vms';
/** Present if the guest sent `X-Forwarded-For`. */
export const GUEST_FORWARDED_HEADER = 'x-metad-gateway-forwarded';
/** Marks a gateway's own request: `status` for a probe, `heartbeats` for their stream, or `vms`, `inventory` or `assignment` for that list. */
export const QUERY_HEADER = 'x-metad-gateway-query';
/** In a response: the name of the host that has the NIC, percent-encoded. */
export const HOST_HEADER = 'x-metad-gateway-host';
/** In a response: the version that gave the NIC to that host. An older state shows an earlier host, or none. */
export const SINCE_HEADER = 'x-metad-gateway-since';
/** In a response: why the VM is not enrolled, percent-encoded. */
export const REASON_HEADER = 'x-metad-gateway-reason';
/** In a response: the node is about to stop. */
export const DRAINING_HEADER = 'x-metad-gateway-draining';

export const GATEWAY_NAME = /^[A-Za-z0-9][A-Za-z0-9._-]{0,63}$/;
export const EXPECTED_GATEWAY =
  'expected the name of a gateway: up to 64 letters, digits, ".", "_" and "-", the first a letter or digit';

export const UUID = /^[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}$/;

/** Maximum length of a VM's name in UTF-8. */
export const MAX_VM_NAME_BYTES = 128;
