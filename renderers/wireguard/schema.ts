/** What lab/services/wireguard.yaml holds, by schema.json beside this file; written by npm run schema. */
export type WireguardService = {
  readonly over: string
  readonly networks: {
    readonly [name: string]: {
      readonly port: number
      readonly keys?: 'on-host' | 'secrets'
      readonly detours?: boolean
    }
  }
}
