import pLimit from 'p-limit'
import type { PerHost } from '../../../renderers/renderer.ts'
import type { SshRoute } from '../bundle/rendering.ts'
import type { SshHostConnector } from '../ssh/remote.ts'
import { cephConfigPaths } from './import-ceph.ts'
import type { ServiceImportReader } from './readers.ts'
import { scanHostFiles, type ScannedHost } from './scan-host.ts'
import { queryWithoutLab } from '../ssh/too-slow.ts'

const maxConcurrentHosts = 16

/**
 * Reads from each host the files that the services' import readers request. Returns the hosts sorted by name. Throws a
 * FailureError for the first host that cannot be read.
 */
export async function scanHostsForImport(
  routes: PerHost<SshRoute>,
  connect: SshHostConnector,
  readers: readonly ServiceImportReader[],
): Promise<readonly ScannedHost[]> {
  const patterns = readers.flatMap(({ reader }) => reader.paths)
  const needs = [...readers.flatMap(({ reader }) => reader.needs ?? []), ...cephConfigPaths]
  const limit = pLimit(maxConcurrentHosts)
  const names = Object.keys(routes).toSorted()
  return await Promise.all(
    names.map((name) =>
      limit(() => queryWithoutLab(() => connectAndScan(name, routes[name]!, connect, patterns, needs))),
    ),
  )
}

async function connectAndScan(
  name: string,
  route: SshRoute,
  connect: SshHostConnector,
  patterns: readonly string[],
  needs: readonly string[],
): Promise<ScannedHost> {
  const remote = await connect(name, route)
  try {
    return await scanHostFiles(name, remote, patterns, needs)
  } finally {
    remote.close()
  }
}
