/** What lab/services/zerotier.yaml holds, by schema.json beside this file; written by npm run schema. */
export type ZerotierService = {
  readonly id: string
  readonly subnets: readonly string[]
  readonly hosts: readonly string[]
  readonly router?: { readonly network: string; readonly follows?: string; readonly address: string }
  readonly users?: { readonly [name: string]: readonly string[] }
  readonly access?: {
    readonly [name: string]: {
      readonly users: readonly string[]
      readonly network: string
      readonly hosts?: readonly string[]
      readonly address?: string
      readonly tcp?: readonly number[]
      readonly udp?: readonly number[]
    }
  }
}
