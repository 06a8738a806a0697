/** What lab/services/wireguard.yaml holds, by schema.json beside this file; written by npm run schema. */
export type WireguardService = {
  readonly over?: string
  readonly networks?: {
    readonly [name: string]: {
      readonly port: number
      readonly keys?: 'on-host' | 'secrets'
      readonly detours?: boolean
    }
  }
  readonly peers?: {
    readonly [name: string]: {
      readonly publicKey: string
      readonly reach: readonly (
        | string
        | {
            readonly to: readonly string[]
            readonly tcp?: readonly (number | string)[]
            readonly udp?: readonly (number | string)[]
          }
      )[]
      readonly address?: string
    }
  }
  readonly remoteAccess?: {
    readonly port?: number
    readonly subnet?: string
    readonly endpoints?: { readonly [name: string]: string }
    readonly dns?: readonly string[]
    readonly mtu?: number
    readonly keys?: 'on-host' | 'secrets'
  }
}
