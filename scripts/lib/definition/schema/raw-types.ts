/** What the lab's files hold, by base.schema.json; written by npm run schema. */

export type RawLab = {
  readonly name: string
  readonly format?: number
  readonly title?: string
  readonly domain?: string
  readonly platform: 'proxmox' | 'debian'
  readonly debian?: 12 | 13
  readonly timeoutFactor?: number
  readonly management: { readonly user?: string; readonly port?: number | readonly number[]; readonly network: string }
  readonly acceptWarnings?: readonly { readonly rule: string; readonly subject: string; readonly reason: string }[]
  readonly packages?: 'install'
  readonly upkeep?: {
    readonly window?: string
    readonly restart?: 'attended' | 'unattended'
    readonly headStartHours?: number
  }
  readonly keep?: { readonly hours?: number; readonly copies?: number }
}

export type RawNetwork = {
  readonly title?: string
  readonly carrier: string
  readonly subnets?: readonly string[]
  readonly interface?: string
  readonly bridge?: string
  readonly vlan?: number
  readonly mtu?: number
  readonly gateway?: string | readonly string[]
  readonly router?: string | readonly string[]
  readonly virtual?: { readonly [name: string]: string | readonly string[] }
}

export type RawNode = {
  readonly title?: string
  readonly id: number
  readonly platform?: 'proxmox' | 'debian'
  readonly debian?: 12 | 13
  readonly timeoutFactor?: number
  readonly memory?: string
  readonly tags?: readonly string[]
  readonly reachedAt?: string
  readonly addresses: { readonly [name: string]: string | readonly string[] | RawNodeAttachment }
}

export type RawNodeAttachment = {
  readonly port?: string
  readonly bond?: {
    readonly ports: readonly string[]
    readonly mode?:
      'active-backup' | '802.3ad' | 'balance-rr' | 'balance-xor' | 'balance-tlb' | 'balance-alb' | 'broadcast'
  }
  readonly address: string | readonly string[]
  readonly gateway?: string | readonly string[]
  readonly dhcp?: true
  readonly line?: { readonly latency?: number; readonly loss?: number }
}

export type RawGuest = {
  readonly title?: string
  readonly type: 'lxc' | 'vm'
  readonly vmid: number
  readonly node: string
  readonly os?: 'debian' | 'ubuntu' | 'other'
  readonly debian?: 12 | 13
  readonly timeoutFactor?: number
  readonly work?: string
  readonly memory?: string
  readonly tags?: readonly string[]
  readonly addresses: { readonly [name: string]: string | readonly string[] | RawGuestAttachment }
  readonly after?: readonly string[]
  readonly backup?: 'daily' | 'weekly' | false
  readonly destroy?: string
  readonly finalBackup?: boolean
  readonly survives?: { readonly node: string }
}

export type RawGuestAttachment = {
  readonly address?: string | readonly string[]
  readonly gateway?: string | readonly string[]
  readonly dhcp?: true
  readonly mac?: string
  readonly bridge?: string
  readonly vlan?: number
  readonly options?: { readonly [name: string]: string | number | boolean }
  readonly inherit?: false
}
