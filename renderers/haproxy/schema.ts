/** What lab/services/haproxy.yaml holds, by schema.json beside this file; written by npm run schema. */
export type HaproxyService = {
  readonly hosts: readonly string[]
  readonly frontends: {
    readonly [name: string]: {
      readonly listen: readonly {
        readonly network: string
        readonly address?: string
        readonly port: number
        readonly certificate?: string
      }[]
      readonly mode?: 'http' | 'tcp'
      readonly redirect?: 'https'
      readonly backend?: string
      readonly routes?: { readonly [name: string]: string }
    }
  }
  readonly backends: {
    readonly [name: string]: {
      readonly mode?: 'http' | 'tcp'
      readonly network: string
      readonly port: number
      readonly balance?: 'roundrobin' | 'leastconn' | 'source'
      readonly check?: { readonly path: string; readonly status?: number; readonly host?: string }
      readonly tls?: { readonly name?: string; readonly caFile?: string; readonly verify?: boolean }
      readonly needed?: boolean
      readonly servers: {
        readonly [name: string]: {
          readonly address?: string
          readonly port?: number
          readonly weight?: number
          readonly backup?: boolean
        }
      }
    }
  }
  readonly metrics?: { readonly network: string; readonly port?: number }
  readonly timeouts?: {
    readonly connect?: string
    readonly client?: string
    readonly server?: string
    readonly request?: string
    readonly tunnel?: string
    readonly reload?: string
  }
}
