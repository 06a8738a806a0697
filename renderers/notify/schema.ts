/** What "notify" in lab/lab.yaml holds, by schema.json beside this file; written by npm run schema. */
export type NotifyService = {
  readonly [name: string]: {
    readonly email?: {
      readonly to: readonly string[]
      readonly from: string
      readonly server: string
      readonly user?: string
      readonly starttls?: boolean
      readonly caFile?: string
    }
    readonly ntfy?: {
      readonly url?: string
      readonly secretUrl?: boolean
      readonly token?: boolean
      readonly caFile?: string
    }
    readonly discord?: {}
    readonly slack?: {}
    readonly heartbeat?: {}
    readonly webhook?: {
      readonly url?: string
      readonly secretUrl?: boolean
      readonly token?: boolean
      readonly caFile?: string
    }
  }
}
