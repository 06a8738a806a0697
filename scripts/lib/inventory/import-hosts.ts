/** The steps of an import that contact hosts or write files, which `quorate import` and `quorate init` share. */
import { mkdir, writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import type { PerHost, Renderer } from '../../../renderers/renderer.ts'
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
  routes: PerHost<SshRoute>,
  connect: SshHostConnector,
  renderers: readonly Renderer[],
  target: ImportTarget,
): Promise<ImportedHosts> {
  const readers = await loadImportReaders(renderers)
  const hosts = await scanHostsForImport(routes, connect, readers)
  const ceph = await readCephForImport(hosts, routes, connect)
  return { hosts, inventory: buildLabFromScannedHosts(hosts, renderers, readers, routes, target, ceph) }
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
