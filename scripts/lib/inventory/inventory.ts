/** Builds a lab from the configuration of running hosts, and reports how closely its rendering matches them. Pure. */
import type {
  ImportConflict,
  ImportFact,
  ImportedSecret,
  Lab,
  PerHost,
  ImportedService,
  ImportRemark,
  Renderer,
  HostFileLocation,
  RunningHost,
} from '../../../renderers/renderer.ts'
import { parseImportedFilePermissions } from '../bundle/as-found.ts'
import { emptyLabDesiredState, renderLab } from '../bundle/render.ts'
import type { LabRendering, SshRoute } from '../bundle/rendering.ts'
import { parseAndValidateLab, type LabDefinition } from '../definition/definition.ts'
import type { LabSourceFile } from '../definition/read-sources.ts'
import type { CephReading } from '../proxmox/ceph/read-cluster.ts'
import {
  listUnmanagedFiles,
  collectAsFoundFiles,
  keepRemainingFiles,
  type UnmanagedHostFile,
} from './as-found-files.ts'
import { acceptFoundErrors } from './accept-found-errors.ts'
import { importCephService } from './import-ceph.ts'
import { compareFiles, type ImportFileComparison } from './compare-files.ts'
import { removeSettingsThatChangeGuests } from './reconcile-guests.ts'
import { mergeFactsIntoLab } from './merge-host-facts.ts'
import type { ServiceImportReader, ScannedHost } from './scan-hosts.ts'
import { locateErrorSource } from './locate-error.ts'
import { runServiceReader } from './run-reader.ts'
import { serializeLab } from './serialize-lab.ts'
import { keepEarlierSettings, type LabFolderPaths } from './lab-folder.ts'
import type { GuestFact } from './import-guests.ts'
import { addNewLabDefaults, applyNewLabSettings, createLanPredicate, type NewLabSettings } from './new-lab-settings.ts'
import { pruneUntilValid } from './prune-lab.ts'
import { acceptDocumentationValues } from '../definition/rules/example-values.ts'

export interface ImportTarget extends LabFolderPaths {
  /** Set if `init` imports the hosts into a new repository. */
  readonly newLab?: NewLabSettings
}

export interface LabImportResult {
  /** The lab's files. */
  readonly sources: readonly LabSourceFile[]
  /** The result of loading `sources`, including all problems. */
  readonly definition: LabDefinition
  /** Empty if the definition has an error. */
  readonly rendering: LabRendering
  /** The network that is the nodes' LAN. Null if there is none, and always without `newLab`. */
  readonly lan: string | null
  /** Each file that the lab renders, compared with the host's version. Includes those that are kept verbatim. */
  readonly files: readonly ImportFileComparison[]
  /** Other files that were found and stay unmanaged. Like `files`, empty if the definition has an error. */
  readonly unmanagedFiles: readonly UnmanagedHostFile[]
  readonly remarks: readonly ImportRemark[]
  readonly disagreements: readonly ImportConflict[]
  /** The secrets that the lab needs, without duplicates. */
  readonly secrets: readonly ImportedSecret[]
  /** Every secret value that was seen. None may appear in any output. */
  readonly seenSecrets: readonly ImportedSecret[]
}

interface ImportContext {
  readonly hosts: readonly ScannedHost[]
  readonly renderers: readonly Renderer[]
  readonly readers: readonly ServiceImportReader[]
  readonly location: LabFolderPaths
  readonly facts: readonly ImportFact[]
  readonly guests: readonly GuestFact[]
  /** Collects what was read, but is left out of the lab. */
  readonly remarks: ImportRemark[]
}

type ReadService = ImportedService & { readonly name: string }
type LoadedDraft = Pick<LabImportResult, 'sources' | 'definition' | 'rendering'>

/** `routes` are the SSH routes by which the hosts were reached. */
export function buildLabFromScannedHosts(
  hosts: readonly ScannedHost[],
  renderers: readonly Renderer[],
  readers: readonly ServiceImportReader[],
  routes: PerHost<SshRoute>,
  { newLab, ...location }: ImportTarget,
  ceph: CephReading = { kind: 'none' },
): LabImportResult {
  const facts = readers.flatMap(({ reader }) => reader.facts?.(hosts) ?? [])
  const guests = facts.filter((fact) => fact.kind === 'guest')
  const context: ImportContext = { hosts, renderers, readers, location, facts, guests, remarks: [] }
  const merged = mergeFactsIntoLab(hosts, facts, routes, createLanPredicate(newLab))
  const base = newLab === undefined ? merged.lab : applyNewLabSettings(merged.lab, merged.lan, newLab)
  const { lab: complete, read } = importServices(context, base, ceph)
  const compare = (trial: Lab) => {
    const { definition, rendering } = loadDraft(context, trial)
    return definition.lab === null ? null : hosts.flatMap((host) => compareFiles(rendering, host, []))
  }
  const reconciled = removeSettingsThatChangeGuests(complete, compare, context.remarks)
  const lab = newLab === undefined ? reconciled : addNewLabDefaults(reconciled, newLab, { ...context, compare })
  reportGuestsWithoutAddress(context, lab)
  const remarks = [merged, ...read, context].flatMap((each) => each.remarks ?? [])

  const { rendering } = loadDraft(context, lab)
  const seenSecrets = read.flatMap(({ secrets = [] }) => secrets)
  const secrets = Object.keys(rendering.secrets).flatMap((id) => seenSecrets.find((secret) => secret.id === id) ?? [])
  const compared = hosts.flatMap((host) => compareFiles(rendering, host, secrets))
  const { texts, unimportable } = collectAsFoundFiles(rendering, { hosts, compared, secrets, seenSecrets, remarks })
  const shared = new Set(Object.keys(texts).map((name) => name.slice(name.indexOf('/'))))
  const isFound = ({ host, path }: HostFileLocation | ImportFileComparison) =>
    Object.hasOwn(texts, `${host}${path}`) || (path.startsWith('/etc/pve/') && shared.has(path))
  const describeFile = (at: HostFileLocation) => {
    if (texts[`${at.host}${at.path}`] === '') return '; the file is left unmanaged'
    return isFound(at) ? '; the file is kept as found' : ''
  }
  const draft = loadDraft(context, { ...lab, asFound: texts })
  const permissions = parseImportedFilePermissions(texts)
  const plain = readers.flatMap(({ reader }) => reader.plain ?? [])
  // The lab represents the guests' configuration files by its guest files.
  const represented = new Set(guests.map(({ at }) => at.path))
  const unmanaged = hosts.flatMap((host) => listUnmanagedFiles(host, rendering, represented, plain))
  const accepted = acceptFoundErrors(draft.sources, draft.definition)
  return {
    ...draft,
    sources: acceptDocumentationValues(accepted, draft.definition, 'The imported hosts use this value.'),
    lan: merged.lan,
    files: compared.map((file) => {
      const notes = permissions.has(`${file.host}${file.path}`) ? [] : file.notes
      const isKeptVerbatim = isFound(file) && (['meaning', 'other'].includes(file.same) || file.notes.length > 0)
      return { ...file, notes, same: isKeptVerbatim ? 'found' : file.same }
    }),
    unmanagedFiles: draft.definition.lab === null ? [] : [...unmanaged, ...unimportable],
    remarks: remarks.map(({ at, message }) => ({ at, message: `${message}${describeFile(at)}` })),
    disagreements: [
      ...[merged, ...read].flatMap(({ disagreements = [] }) => disagreements),
      ...secrets.flatMap((secret) => secretConflicts(secret, seenSecrets)),
    ],
    secrets,
    seenSecrets,
  }
}

/** The readers that take the remaining files run last, once it is known which files the other services write. */
function importServices(context: ImportContext, base: Lab, ceph: CephReading): { lab: Lab; read: ReadService[] } {
  const { hosts, readers, renderers } = context
  const run = (reader: ServiceImportReader, visible: readonly RunningHost[], lab: Lab): ReadService => ({
    ...runServiceReader(reader, visible, lab, renderers),
    name: reader.serviceName,
  })
  const first = readers.filter(({ reader }) => reader.takesRest !== true).map((each) => run(each, hosts, base))
  first.push({ ...importCephService(ceph, hosts, base), name: 'ceph' })
  const known = addServices(context, addGuestBackups(base, first), first)
  const { rendering } = loadDraft(context, known)
  const rest: ReadService[] = []
  for (const each of readers.filter(({ reader }) => reader.takesRest === true)) {
    const left = hosts.map((host) => keepRemainingFiles(host, each.reader, rendering))
    rest.push(run(each, left, { ...known, services: {} }))
  }
  const read = [...first, ...rest]
  const files = Object.fromEntries(read.flatMap((each) => Object.entries(each.files ?? {})))
  return { lab: addServices(context, { ...known, files }, rest), read }
}

function addGuestBackups(lab: Lab, read: readonly ReadService[]): Lab {
  const hosts = { ...lab.hosts }
  for (const [name, backup] of read.flatMap(({ guestBackups = {} }) => Object.entries(guestBackups))) {
    const host = lab.hosts[name]!
    hosts[name] = { ...host, guest: host.guest && { ...host.guest, backup } }
  }
  return { ...lab, hosts }
}

/** Whatever then fails validation is removed, with a remark that points at its source on a host. */
function addServices(context: ImportContext, lab: Lab, read: readonly ReadService[]): Lab {
  const services = { ...lab.services }
  for (const { name, service } of read) if (service !== null) services[name] = service
  const validate = (draft: Lab) => loadDraft(context, draft).definition.errors
  return pruneUntilValid({ ...lab, services }, validate, ({ service, description }, error) => {
    const message = `${description} was not imported: ${error.message}`
    context.remarks.push({ at: locateErrorSource(context, error, service), message })
  })
}

/** Serializes the draft to YAML, then loads and renders it as if it had been read from disk. */
function loadDraft({ renderers, location }: ImportContext, lab: Lab): LoadedDraft {
  const sources = keepEarlierSettings(serializeLab(lab, location.schema), location.earlierSettings)
  const parsed = parseAndValidateLab(sources, location.labPath, renderers, { isLenient: true })
  if (parsed.lab === null) return { sources, definition: parsed, rendering: emptyLabDesiredState(lab.name) }
  const { rendering, findings } = renderLab(parsed.lab, renderers, {})
  const definition = parsed.withFindings(findings)
  return { sources, definition, rendering: definition.lab === null ? emptyLabDesiredState(lab.name) : rendering }
}

function reportGuestsWithoutAddress({ guests, remarks }: ImportContext, lab: Lab): void {
  for (const { name, guest, addresses } of Object.values(lab.hosts)) {
    if (guest === null || Object.keys(addresses).length > 0) continue
    const message = `the guest "${name}" (${guest.vmid}) has no address in the lab, so it has "os: other" and gets no services; its NICs stay as they are. To manage one, give it a valid address in Proxmox VE, and run "quorate pull"`
    for (const { vmid, at } of guests) if (vmid === guest.vmid) remarks.push({ at, message })
  }
}

/** Reports a secret that has different values on different hosts. */
function secretConflicts({ id, value, at }: ImportedSecret, all: readonly ImportedSecret[]): readonly ImportConflict[] {
  const others = all.filter((secret) => secret.id === id && secret.value !== value)
  if (others.length === 0) return []
  const places = [{ at, says: 'a value' }, ...others.map((other) => ({ at: other.at, says: 'a different value' }))]
  return [{ what: `the secret "${id}"`, places }]
}
