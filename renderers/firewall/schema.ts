/** What lab/services/firewall.yaml holds, by schema.json beside this file; written by npm run schema. */
export type FirewallService = {
  readonly hosts?: readonly string[]
  readonly management?: readonly string[]
  readonly flows?: {
    readonly [name: string]: {
      readonly from: readonly string[]
      readonly to: readonly string[]
      readonly tcp?: readonly (number | string)[]
      readonly udp?: readonly (number | string)[]
      readonly protocols?: readonly ('ah' | 'esp' | 'gre' | 'ospf' | 'vrrp')[]
    }
  }
  readonly docker?: boolean
  readonly forwards?: {
    readonly [name: string]: {
      readonly hosts: readonly string[]
      readonly from?: readonly string[]
      readonly tcp?: readonly (number | string)[]
      readonly udp?: readonly (number | string)[]
      readonly guest: string
      readonly keepClientAddress?: boolean
      readonly port?: number
    }
  }
}
