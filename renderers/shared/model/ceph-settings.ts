/** The resolved keys of services/ceph.yaml, identical on every member. The lists contain node names, sorted. */
export type CephSettings = {
  readonly network: string
  /** Absent if the OSDs replicate in the public network. */
  readonly clusterNetwork?: string
  readonly monitors: readonly string[]
  readonly osds: readonly string[]
  readonly managers: readonly string[]
  readonly metadataServers: readonly string[]
  readonly size: number
  readonly minSize: number
  readonly acceptedChecks: readonly string[]
}
