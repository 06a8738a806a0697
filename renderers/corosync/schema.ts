/** What lab/services/corosync.yaml holds, by schema.json beside this file; written by npm run schema. */
export type CorosyncService = {
  readonly cluster: string
  readonly links: readonly (
    | string
    | {
        readonly network: string
        readonly number?: number
        readonly priority?: number
        readonly names?: { readonly [name: string]: string }
      }
  )[]
  readonly crypto?: boolean
  readonly twoNode?: boolean
  readonly device?: {
    readonly host: string
    readonly network: string
    readonly algorithm?: 'ffsplit' | 'lms'
    readonly votes?: number
    readonly tls?: 'on' | 'off' | 'required'
    readonly ssh?: { readonly user?: string; readonly port?: number }
  }
  readonly token?: number
  readonly tokenCoefficient?: number
  readonly consensus?: number
  readonly retransmits?: number
  readonly pingInterval?: number
  readonly pingTimeout?: number
  readonly votes?: { readonly [name: string]: number }
}
