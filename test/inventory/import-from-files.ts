/**
 * Tests `quorate import` without hosts. Builds the files that running hosts would have for one of the repository's
 * labs, and imports them.
 */
import { renderers } from '../../renderers/index.ts'
import type { Lab, RunningHostFile } from '../../renderers/renderer.ts'
import { fillPlaceholders } from '../../scripts/lib/bundle/fill-placeholders.ts'
import { isEquivalentConfig } from '../../scripts/lib/bundle/equivalent-config.ts'
import { renderLab } from '../../scripts/lib/bundle/render.ts'
import { cachedFakeSecrets } from '../quick-secrets.ts'
import { importedSecretSource } from '../../scripts/lib/inventory/compare-files.ts'
import { buildLabFromScannedHosts, type LabImportResult } from '../../scripts/lib/inventory/inventory.ts'
import type { NewLabSettings } from '../../scripts/lib/inventory/new-lab-settings.ts'
import { loadImportReaders, matchesAnyGlob, type ScannedHost } from '../../scripts/lib/inventory/scan-hosts.ts'

/** Files by host and path. */
export type FilesByHost = Record<string, Record<string, RunningHostFile>>

const readers = await loadImportReaders(renderers)
const patterns = readers.flatMap(({ reader }) => reader.paths)
const secrets = cachedFakeSecrets()

export function rootOwnedFile(text: string, mode = '0644'): RunningHostFile {
  return { mode, owner: 'root:root', text }
}

/** Returns all files that the lab's hosts have after a deployment, including the guest configurations on the nodes. */
export function deployedLabFiles(lab: Lab): FilesByHost {
  const { rendering } = renderLab(lab, renderers, {})
  const hosts = Object.values(rendering.hosts).map(({ host, parts }) => {
    const files = parts
      .flatMap((part) => part.files)
      .flatMap(({ path, mode, owner, content, copy }) => {
        const text = fillPlaceholders(rendering.contents[content] ?? [], secrets, { corosync: 5 })
        const file = { mode, owner, text }
        return copy === undefined
          ? [[path, file] as const]
          : [[path, file] as const, [copy.path, rootOwnedFile(text)] as const]
      })
    return [host, { ...Object.fromEntries(files), ...guestConfigFiles(lab, host) }] as const
  })
  return Object.fromEntries(hosts)
}

function guestConfigFiles(lab: Lab, node: string): Record<string, RunningHostFile> {
  const guests = Object.values(lab.hosts).filter(({ guest }) => guest?.node === node)
  const files = guests.map(({ name, guest, addresses }) => {
    const nets = Object.values(addresses).map(({ network, addresses: [address] }, index) => {
      const bridge = lab.networks[network]?.bridge
      return `net${index}: name=eth${index},bridge=${bridge},ip=${address?.ip}/${address?.prefix},type=veth\n`
    })
    return [
      `/etc/pve/nodes/${node}/lxc/${guest?.vmid}.conf`,
      rootOwnedFile(`hostname: ${name}\n${nets.join('')}ostype: debian\n`),
    ] as const
  })
  return Object.fromEntries(files)
}

/**
 * Runs the import on these files. `reached` has the addresses that the user gave, `missing` the paths that no host has,
 * and `standing` the state that each host's kernel reports. `overrides` replaces other facts of a host. With
 * `newLab`, it imports as `init --import` does.
 */
export function importFromFiles(
  files: FilesByHost,
  platform: ScannedHost['platform'] = 'proxmox',
  reached: Readonly<Record<string, string>> = {},
  missing: readonly string[] = [],
  standing: Readonly<Record<string, ScannedHost['standing']>> = {},
  overrides: Readonly<Record<string, Partial<ScannedHost>>> = {},
  newLab?: NewLabSettings,
): LabImportResult {
  const hosts = Object.entries(files).map(([name, all]): ScannedHost => {
    const matching = Object.entries(all).filter(([path]) => matchesAnyGlob(patterns, path))
    const readFiles = Object.fromEntries(matching)
    const kernel = { standing: standing[name] ?? [], ...overrides[name] }
    return { name, platform, files: readFiles, debian: '12.9', missing, enabled: [], unreadableFiles: [], ...kernel }
  })
  const hostAddresses = (host: string) => [reached[host] ?? []].flat()
  const routes = Object.fromEntries(
    Object.keys(files).map((host) => [host, { addresses: hostAddresses(host), port: 22, user: 'root', via: [] }]),
  )
  return buildLabFromScannedHosts(hosts, renderers, readers, routes, {
    labPath: 'lab',
    schema: '../lab.schema.json',
    ...(newLab && { newLab }),
  })
}

/**
 * Lists, for all hosts, the files that the first deployment after an import would write and the packages that it would
 * require.
 */
export function firstDeploymentChanges(
  { definition, rendering, secrets: found }: LabImportResult,
  files: FilesByHost,
): readonly string[] {
  if (definition.lab === null) return definition.problems.map(({ message }) => message)
  const values = importedSecretSource(found)
  return Object.values(rendering.hosts).flatMap(({ host, parts }) =>
    parts.flatMap((part) => [
      ...part.files.flatMap(({ path, mode, owner, content, syntax }) => {
        const existing = files[host]?.[path]
        if (existing === undefined) return [`${host}${path} is new`]
        const text = fillPlaceholders(rendering.contents[content] ?? [], values, { corosync: 5 })
        const isUnchanged =
          existing.mode === mode && existing.owner === owner && isEquivalentConfig(syntax, existing.text, text)
        return isUnchanged ? [] : [`${host}${path} changes`]
      }),
      ...Object.keys(part.files.some(({ asFound }) => asFound !== true) ? {} : part.needs.packages),
    ]),
  )
}
