/** How Proxmox VE and the lab name a guest, depending on whether it is a container or a VM. */
import { formatGuestConfigPath } from '../../../renderers/shared/guests/config-path.ts'
import type { GuestCreationPlan } from '../../../renderers/renderer.ts'

const container = { type: 'lxc', tool: 'pct', haPrefix: 'ct', nameKey: 'hostname', content: 'rootdir' } as const
const vm = { type: 'qemu', tool: 'qm', haPrefix: 'vm', nameKey: 'name', content: 'images' } as const

/** The API names a guest's type, and renderings name its tool. */
export type GuestOfKind = { readonly type: 'lxc' | 'qemu' } | { readonly tool: 'pct' | 'qm' }
export type LocatedGuest = GuestOfKind & { readonly node: string; readonly vmid: number }

export function kindOf(guest: GuestOfKind): typeof container | typeof vm {
  return ('tool' in guest ? guest.tool === 'pct' : guest.type === 'lxc') ? container : vm
}

export function formatGuestLabel({ tool, vmid }: Pick<GuestCreationPlan, 'tool' | 'vmid'>): string {
  return `${tool === 'pct' ? 'container' : 'VM'} ${vmid}`
}

/** Relative to /etc/pve. */
export function pmxcfsGuestPath(guest: LocatedGuest): string {
  const type = kindOf(guest) === container ? 'lxc' : 'vm'
  return formatGuestConfigPath({ ...guest, type }).slice('/etc/pve/'.length)
}

/** Whether an import could call the guest `labName`: by the first label of its name, with its VMID if that is taken. */
export function isNamedAs(name: string | null | undefined, vmid: number, labName: string): boolean {
  const label = name?.split('.')[0]?.toLowerCase() ?? `guest-${vmid}`
  return labName === label || labName === `${label}-${vmid}`
}
