/** What lab/services/k3s.yaml holds, by schema.json beside this file; written by npm run schema. */
export type K3sService = {
  readonly network: string
  readonly servers: readonly string[]
  readonly agents?: readonly string[]
  readonly agentToken?: boolean
  readonly api?: string
  readonly pods?: string
  readonly services?: string
  readonly podInterface?: string
  readonly release?: { readonly version: string; readonly sha256: readonly string[] }
  readonly datastore?: readonly string[]
  readonly disable?: readonly ('coredns' | 'local-storage' | 'metrics-server' | 'servicelb' | 'traefik')[]
}
