/** The steps of an import that contact hosts or write files, which `quorate import` and `quorate init` share. */
import { mkdir, writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import type { PerHost, Renderer } from '../../../renderers/renderer.ts'
import { runsProxmox } from '../../../renderers/shared/model/lab.ts'
import type { SshRoute } from '../bundle/rendering.ts'
import type { SshHostConnector } from '../ssh/remote.ts'
import {
  encryptImportedSecrets,
  excludeFilesWithUnencryptedSecrets,
  type SecretImportResult,
} from './encrypt-secrets.ts'
import { readCephForImport } from './import-ceph.ts'
import { buildLabFromScannedHosts, type ImportTarget, type LabImportResult } from './inventory.ts'
import { writeNewLabFolder } from './lab-folder.ts'
import { loadImportReaders, scanHostsForImport, type ScannedHost } from './scan-hosts.ts'

export interface ImportedHosts {
  readonly hosts: readonly ScannedHost[]
  readonly inventory: LabImportResult
}

/** Changes nothing on the hosts, and writes nothing. Throws a FailureError for the first host that cannot be read. */
export async function importHosts(
  givenRoutes: PerHost<SshRoute>,
  connect: SshHostConnector,
  renderers: readonly Renderer[],
  target: ImportTarget,
): Promise<ImportedHosts> {
  const readers = await loadImportReaders(renderers)
  const scanned = await scanHostsForImport(givenRoutes, connect, readers)

  const names = new Map(scanned.map((host) => [host.name, spellHostName(host)]))
  const rename = (name: string) => names.get(name) ?? name
  const hosts = scanned.map((host) => ({ ...host, name: rename(host.name) }))
  const routes: Record<string, SshRoute> = {}
  for (const [name, route] of Object.entries(givenRoutes))
    routes[rename(name)] = { ...route, via: route.via.map(rename) }

  // The connector knows the hosts by the names that were given.
  const restore = (name: string) => names.keys().find((given) => rename(given) === name) ?? name
  const reconnect: SshHostConnector = (name) => connect(restore(name), givenRoutes[restore(name)]!)
  const ceph = await readCephForImport(hosts, routes, reconnect)
  return { hosts, inventory: buildLabFromScannedHosts(hosts, renderers, readers, routes, target, ceph) }
}

/** Proxmox VE tells "Tower" from "tower", so a node has the capitals of its host name. Other hosts have none. */
function spellHostName({ name, platform, hostName }: ScannedHost): string {
  const lowerCase = name.toLowerCase()
  return runsProxmox({ kind: 'node', platform }) && hostName?.toLowerCase() === lowerCase ? hostName : lowerCase
}

export interface WrittenImport {
  /** As it was written, which is without the files whose secrets could not be encrypted. */
  readonly inventory: LabImportResult
  readonly secrets: SecretImportResult
}

/** Writes the lab to a new folder, and encrypts its secrets there. `pins` is the text of its known_hosts. */
export async function writeImportedLab(folder: string, found: LabImportResult, pins: string): Promise<WrittenImport> {
  await writeNewLabFolder(folder, [...found.sources, { path: 'known_hosts', text: pins }])
  const secrets = await encryptImportedSecrets(folder, found.secrets)
  const unset = secrets.unset.map(({ secret }) => secret.id)
  const { inventory, emptied } = excludeFilesWithUnencryptedSecrets(found, unset)
  for (const { path, text } of emptied) {
    await mkdir(dirname(join(folder, path)), { recursive: true })
    await writeFile(join(folder, path), text)
  }
  return { inventory, secrets }
}
