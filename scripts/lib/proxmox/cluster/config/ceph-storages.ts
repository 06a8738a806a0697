/** Checks that the pool or file system of each new Ceph storage exists. quorate never creates one. */
import type { PveConfigFileSection } from '../../../../../renderers/shared/formats/parse-pve-sections.ts'
import {
  parsePveStorageCfg,
  storageDataLocationKey,
} from '../../../../../renderers/shared/formats/parse-storage-cfg.ts'
import { describeCephCommandFailure, runCephOnAnyHost } from '../../ceph/run-ceph.ts'
import { runReadOnlyHostCommand } from '../../../hosts/client/commands.ts'
import type { Session } from '../../../hosts/session.ts'
import { mapConcurrently } from '../../../map-concurrently.ts'
import type { PveConfigChange, PveConfigProblem } from './config-files.ts'
import type { PveConfigCheckResult } from './parser-check.ts'

type Nodes = readonly [string, ...string[]]

/** Makes no call unless a Ceph storage is added or points to other data. */
export async function checkNewCephStorages(
  session: Session,
  { node, before, after }: PveConfigChange,
  nodes: readonly string[],
): Promise<PveConfigCheckResult> {
  const old = parsePveStorageCfg(before['storage.cfg'])
  const location = (storage: PveConfigFileSection | undefined) =>
    storage && `${storageDataLocationKey(storage)} ${storage.get('data-pool')}`
  const added = [...parsePveStorageCfg(after['storage.cfg']).values()].filter(
    (storage) => ['rbd', 'cephfs'].includes(storage.type) && location(old.get(storage.id)) !== location(storage),
  )
  const external = added.filter(({ get }) => get('monhost') !== undefined)
  const hosts: Nodes = [node, ...nodes.filter((other) => other !== node)]
  const objections = await mapConcurrently(added, (storage) =>
    external.includes(storage) ? findMissingKey(session, node, storage) : findMissingPools(session, hosts, storage),
  )
  const warnings = external.map(
    ({ id }) =>
      `the storage "${id}" is in an external Ceph cluster, which was not asked whether it exists; check its status in the web interface after the deployment`,
  )
  return { objections: objections.flat(), warnings }
}

/** With a user name, the lab provides the key. */
async function findMissingKey(
  session: Session,
  node: string,
  { id, type, get }: PveConfigFileSection,
): Promise<readonly PveConfigProblem[]> {
  if (get('username') !== undefined) return []
  const path = `/etc/pve/priv/ceph/${id}.${type === 'rbd' ? 'keyring' : 'secret'}`
  const { exit } = await runReadOnlyHostCommand(
    session,
    node,
    ['sh', '-c', 'test -s "${QUORATE_ROOT-}$1"', 'sh', path],
    15,
  )
  const fix = `set "username" for "${id}" in services/proxmox.yaml, and its key as the secret proxmox.storage.${id}.key`
  return exit === 0 ? [] : [{ what: `the storage "${id}" has no key, because ${path} does not exist`, fix }]
}

async function findMissingPools(
  session: Session,
  nodes: Nodes,
  { id, type, get }: PveConfigFileSection,
): Promise<readonly PveConfigProblem[]> {
  const isPool = type === 'rbd'
  const kind = isPool ? 'pool' : 'file system'
  const result = await runCephOnAnyHost(session, nodes, isPool ? ['osd', 'pool', 'ls'] : ['fs', 'ls'])
  const names = result.exit === 0 ? parseNames(result.stdout) : null
  if (names === null) {
    const what = `the ${kind} of the storage "${id}" cannot be looked up, because ${describeCephCommandFailure(result)}`
    return [{ what, fix: 'check "ceph status" on the nodes, or set "monitors" if the Ceph cluster is external' }]
  }
  const wanted = (isPool ? [get('pool'), get('data-pool')] : [get('fs-name')]).filter((name) => name !== undefined)
  const missing = wanted.filter((name) => !names.includes(name))
  if (missing.length === 0 && names.length > 0) return []
  const needed = missing.length === 0 ? `a Ceph ${kind}` : `the Ceph ${kind} ${missing.join(' and ')}`
  const what = `the storage "${id}" needs ${needed}, but Ceph has ${names.length === 0 ? 'none' : `only ${names.join(', ')}`}`
  return [
    {
      what,
      fix: `create the ${kind} first, without adding it as storage, or correct its name in services/proxmox.yaml`,
    },
  ]
}

/** Pools are listed as names, and file systems as objects. Null for any other output. */
function parseNames(output: string): readonly string[] | null {
  try {
    const items = JSON.parse(output) as readonly (string | { readonly name: string })[]
    return items.map((item) => (typeof item === 'string' ? item : item.name))
  } catch {
    return null
  }
}
