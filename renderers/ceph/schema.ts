/** What lab/services/ceph.yaml holds, by schema.json beside this file; written by npm run schema. */
export type CephService = {
  readonly network: string
  readonly clusterNetwork?: string
  readonly monitors: readonly string[]
  readonly osds: readonly string[]
  readonly managers?: readonly string[]
  readonly metadataServers?: readonly string[]
  readonly size?: number
  readonly minSize?: number
  readonly clients?: readonly string[]
  readonly acceptedChecks?: readonly string[]
}
