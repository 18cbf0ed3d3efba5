import { HOST_NAME } from '@metad/kv-store/internal/vm/host-model';

/**
 * Suggests the name of a host for a VM, whose own name may be any text: `Web server (2)` becomes `Web-server-2`. Returns
 * null if nothing usable is left.
 */
export function hostNameFor(vm: string): string | null {
  const name = vm.replace(/[^\w.-]+/g, '-').replace(/^[.-]+|[.-]+$/g, '');
  // A name like an IPv4 address would be taken for one.
  return HOST_NAME.test(name) && !/^\d+(?:\.\d+){3}$/.test(name) ? name : null;
}
