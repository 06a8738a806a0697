/** The words that Proxmox VE has for a container and for a VM. */

const container = { type: 'lxc', tool: 'pct', haPrefix: 'ct', nameKey: 'hostname', content: 'rootdir' } as const
const vm = { type: 'qemu', tool: 'qm', haPrefix: 'vm', nameKey: 'name', content: 'images' } as const

/** The API names a guest's type, and renderings name its tool. */
export type GuestOfKind = { readonly type: 'lxc' | 'qemu' } | { readonly tool: 'pct' | 'qm' }
export type LocatedGuest = GuestOfKind & { readonly node: string; readonly vmid: number }

export function kindOf(guest: GuestOfKind): typeof container | typeof vm {
  return ('tool' in guest ? guest.tool === 'pct' : guest.type === 'lxc') ? container : vm
}
