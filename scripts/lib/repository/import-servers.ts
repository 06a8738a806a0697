/** Builds the lab of a new repository from servers that are already in use, for `quorate init --import`. */
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { labFile, listNodes, type Renderer } from '../../../renderers/renderer.ts'
import { parseIpAddress } from '../../../renderers/shared/network/subnet.ts'
import { secretsFileName } from '../definition/secrets-file.ts'
import { listNodeStorages, sortByPreference, storageCfgPath } from '../inventory/guest-storages.ts'
import { importHosts, writeImportedLab, type ImportedHosts, type WrittenImport } from '../inventory/import-hosts.ts'
import { findSharedSubnet } from '../inventory/networks/lan.ts'
import { formatSopsConfig } from '../secrets/creation-rule.ts'
import type { SshHostConnector } from '../ssh/remote.ts'
import { invalidAnswer, isProxmoxPlatform, type InitWizardNode } from './answers.ts'
import type { ImportAnswers } from './collect-answers.ts'
import { exampleGuestFiles, exampleGuestPath, type ExampleGuestSite } from './example-guests.ts'
import { relativeSchemaPath } from './lab-files.ts'
import { identifyServers, type IdentifiedServer } from './server-facts/read-server-facts.ts'
import { directRoute, formatPins, verifyServers, type ServerLoginRequest } from './server-facts/verify-servers.ts'
import { requireOneWholeCluster } from './server-facts/whole-cluster.ts'

export interface ImportedServers extends ImportedHosts {
  /** In the order given. */
  readonly servers: readonly IdentifiedServer[]
}

/**
 * Changes nothing on the servers, and writes nothing. Throws a FailureError if a server cannot be verified or read, or
 * if the servers cannot be one lab.
 */
export async function importServers(
  request: ServerLoginRequest,
  answers: ImportAnswers,
  renderers: readonly Renderer[],
): Promise<ImportedServers> {
  const logins = await verifyServers(request)
  const servers = await identifyServers(logins)
  requireSameLogin(servers)

  const routes = Object.fromEntries(servers.map(({ name, login }) => [name, directRoute(login)]))
  // The user's SSH configuration knows a server by the name that was given.
  const connect: SshHostConnector = (name, route) =>
    logins.connect(servers.find((server) => server.name === name)?.host ?? name, route)
  const newLab = { ...answers, gateways: servers.flatMap(({ gateways }) => gateways) }
  const target = { labPath: 'lab', schema: relativeSchemaPath(labFile), newLab }
  const { hosts, inventory } = await importHosts(routes, connect, renderers, target)

  requireOneWholeCluster(servers, hosts)
  if (answers.shape === 'lan' && inventory.lan === null)
    throw invalidAnswer('the nodes are not in one subnet that has room for guests', 'shape', 'omit --shape')
  return { servers, hosts, inventory }
}

function requireSameLogin(servers: readonly IdentifiedServer[]): void {
  if (new Set(servers.map(({ login }) => `${login.user}:${login.port}`)).size === 1) return
  const logins = servers.map(({ name, login }) => `${name} has ${login.user} on port ${login.port}`).join(', ')
  const next = 'use the same SSH user and port on all servers'
  throw invalidAnswer(`the servers differ in their SSH user or port: ${logins}`, 'server', next)
}

export interface ImportedLabFiles extends WrittenImport {
  /** By path relative to the lab's folder. */
  readonly files: Readonly<Record<string, string>>
}

/** Adds the pinned host keys, the example guests, and the secrets, which are encrypted for `recipients`. */
export async function generateImportedLabFiles(
  imported: ImportedServers,
  recipients: readonly string[],
): Promise<ImportedLabFiles> {
  const { hosts } = imported.inventory.rendering
  const pins = imported.servers.map((server) => formatPins(server, hosts[server.name]?.way.addresses ?? [])).join('')
  // Secrets are set in a lab on disk, but the repository is written in one step.
  const root = await mkdtemp(join(tmpdir(), 'quorate-init-'))
  try {
    await writeFile(join(root, 'package.json'), '{}\n')
    await writeFile(join(root, '.sops.yaml'), formatSopsConfig(`lab/${secretsFileName}`, recipients))
    const written = await writeImportedLab(join(root, 'lab'), imported.inventory, pins)
    const files: Record<string, string> = { known_hosts: pins }
    for (const { path, text } of written.inventory.sources) files[path] = text
    if (written.secrets.encrypted.length > 0)
      files[secretsFileName] = await readFile(join(root, 'lab', secretsFileName), 'utf8')
    return { ...written, files: { ...files, ...generateExampleGuests(imported) } }
  } finally {
    await rm(root, { recursive: true, force: true })
  }
}

/** Leaves out an example whose name a host already has. */
function generateExampleGuests(imported: ImportedServers): Readonly<Record<string, string>> {
  const { lan, definition } = imported.inventory
  const site = locateImportedExamples(imported)
  if (site === null || lan === null) return {}
  const files = Object.entries(exampleGuestFiles(site, lan, relativeSchemaPath(exampleGuestPath)))
  const taken = Object.keys(definition.lab?.hosts ?? {}).map((name) => `guests/${name}.yaml`)
  return Object.fromEntries(files.filter(([path]) => !taken.includes(path)))
}

/** Null unless a Proxmox VE node can attach guests to the LAN. */
export function locateImportedExamples({ servers, hosts, inventory }: ImportedServers): ExampleGuestSite | null {
  const { lab } = inventory.definition
  const network = lab?.networks[inventory.lan ?? '']
  if (lab === null || network === undefined || network.bridge === null || network.subnets.length === 0) return null

  const nodes: InitWizardNode[] = []
  for (const { name, platform, addresses, debian } of listNodes(lab)) {
    const nic = addresses[network.name]
    if (!isProxmoxPlatform(platform) || nic === undefined) continue
    const storageCfg = hosts.find((host) => host.name === name)?.files[storageCfgPath]?.text ?? ''
    const storages = sortByPreference(listNodeStorages(storageCfg, name))
    const cidrs = nic.addresses.map(({ ip, prefix }) => `${ip}/${prefix}`)
    nodes.push({ name, addresses: cidrs, gateways: nic.gateways, storages, ...(debian && { debian }) })
  }
  // Any address in a configuration file may be in use, such as that of a NAS, a quorum device or a template.
  const texts = hosts.flatMap(({ files }) => Object.values(files).map(({ text }) => text))
  const words = texts.flatMap((text) => text.match(/\d+(?:\.\d+){3}|[\da-f]*:[\da-f]*:[\da-f:]+/gi) ?? [])
  const live = hosts.flatMap(({ standing = [] }) => standing.map(({ address }) => address))
  const reported = servers.flatMap(({ gateways, dnsServers }) => [...gateways, ...dnsServers])
  return {
    platform: 'proxmox',
    shape: 'lan',
    nodes,
    guests: findSharedSubnet(nodes),
    usedAddresses: [...new Set([...words, ...live, ...reported])].flatMap((text) => parseIpAddress(text)?.ip ?? []),
    usedVmids: servers.flatMap(({ usedVmids }) => usedVmids),
  }
}
