/** Builds a lab from the configuration of running hosts, and reports how closely its rendering matches them. Pure. */
import type {
  ImportConflict,
  ImportFact,
  Finding,
  ImportedSecret,
  Json,
  Lab,
  PerHost,
  ImportedService,
  ImportRemark,
  Renderer,
} from '../../../renderers/renderer.ts'
import { parseImportedFilePermissions } from '../bundle/as-found.ts'
import { emptyLabDesiredState, renderLab } from '../bundle/render.ts'
import type { LabRendering, SshRoute } from '../bundle/rendering.ts'
import { parseAndValidateLab, type LabDefinitionWithProblems } from '../definition/definition.ts'
import { getSchemaValidator } from '../definition/schema/schema-validator.ts'
import type { LabSourceFile } from '../definition/read-sources.ts'
import type { CephReading } from '../proxmox/ceph/read-cluster.ts'
import { collectFilesToImportVerbatim } from './as-found-files.ts'
import { importCephService } from './import-ceph.ts'
import { findHostFileLineForImportError } from './locate-error-source.ts'
import { compareRenderedWithHostFiles, type ImportFileComparison } from './compare-files.ts'
import { pruneImportedLabUntilValid, type ImportedLabDraft } from './prune-until-valid.ts'
import { removeSettingsThatChangeGuests } from './reconcile-guests.ts'
import { listUnmanagedFiles, keepUnmanagedImportableFiles, type UnmanagedHostFile } from './unmanaged-files.ts'
import { mergeFactsIntoLab } from './merge-host-facts.ts'
import type { ServiceImportReader } from './readers.ts'
import type { ScannedHost } from './scan-host.ts'
import { mayContainSecret } from './secrets/detect-secrets.ts'
import { serializeLab } from './serialize-lab.ts'
import { keepEarlierSettings } from './earlier-settings.ts'

export interface LabImportResult {
  /** The lab's files. */
  readonly sources: readonly LabSourceFile[]
  /** The result of loading `sources`, including all problems. */
  readonly definition: LabDefinitionWithProblems
  /** Empty if the definition has an error. */
  readonly rendering: LabRendering
  /**
   * A comparison with the host's version for each file that the lab renders, including files that are instead kept
   * verbatim.
   */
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

/** Where the lab will be written. */
export interface LabFolderAndSchemaPaths {
  /** The lab's folder relative to the repository root, with forward slashes. */
  readonly labPath: string
  /** The path of lab.schema.json relative to the lab's folder. */
  readonly schema: string
  /** The text of the lab.yaml that `init` has written for these hosts. */
  readonly earlierSettings?: string | undefined
}

/** `routes` are the SSH routes by which the hosts were reached. */
export function buildLabFromScannedHosts(
  hosts: readonly ScannedHost[],
  renderers: readonly Renderer[],
  readers: readonly ServiceImportReader[],
  routes: PerHost<SshRoute>,
  location: LabFolderAndSchemaPaths,
  ceph: CephReading = { kind: 'none' },
): LabImportResult {
  const facts = readers.flatMap(({ reader }) => reader.facts?.(hosts) ?? [])
  const merged = mergeFactsIntoLab(hosts, facts, routes)
  const isLast = ({ reader }: ServiceImportReader) => reader.takesRest === true
  const validatorFor = (serviceName: string) => (service: Json) =>
    getSchemaValidator(renderers)(serviceName, '', service).length === 0
  const remarks: ImportRemark[] = []
  const prune = (lab: Lab, all: readonly ServiceReadResult[]) =>
    pruneImportedLabUntilValid(
      { lab, services: serviceDefinitions(all) },
      (draft) => loadDraft(draft, renderers, location).definition.errors,
      (service, error, what) => remarks.push(removalRemark(service, error, what, hosts, readers, facts)),
    )
  const first = readers
    .filter((entry) => !isLast(entry))
    .map(({ serviceName, reader }) => ({
      serviceName,
      read: reader.service(hosts, merged.lab, validatorFor(serviceName), mayContainSecret),
    }))
    .concat({ serviceName: 'ceph', read: importCephService(ceph, hosts, merged.lab) })
  const known = prune(addGuestBackups(merged.lab, first), first)
  const { rendering } = loadDraft(known, renderers, location)
  const rest = readers.filter(isLast).map(({ serviceName, reader }) => {
    const left = hosts.map((host) => keepUnmanagedImportableFiles(host, reader, rendering))
    return { serviceName, read: reader.service(left, known.lab, validatorFor(serviceName), mayContainSecret) }
  })
  const read = [...first, ...rest].map((entry) => entry.read)
  const files = Object.fromEntries(read.flatMap((entry) => Object.entries(entry.files ?? {})))
  const complete = prune({ ...known.lab, files }, [
    ...Object.entries(known.services).map(([serviceName, service]) => ({ serviceName, read: { service } })),
    ...rest,
  ])
  const seenSecrets = read.flatMap(({ secrets = [] }) => secrets)
  const compare = (lab: Lab) => {
    const trial = loadDraft({ ...complete, lab }, renderers, location)
    return trial.definition.lab === null ? null : compareRenderedWithHostFiles(trial.rendering, hosts, [])
  }
  const kept = { ...complete, lab: removeSettingsThatChangeGuests(complete.lab, compare, remarks) }
  remarks.push(...listGuestsWithoutAddress(kept.lab, facts))
  const loaded = loadDraft(kept, renderers, location)
  const secrets = Object.keys(loaded.rendering.secrets).flatMap(
    (id) => seenSecrets.find((secret) => secret.id === id) ?? [],
  )
  const compared = compareRenderedWithHostFiles(loaded.rendering, hosts, secrets)
  const allRemarks = [...merged.remarks, ...read.flatMap((entry) => entry.remarks ?? []), ...remarks]
  const isUnderstood = ({ host, path }: Pick<ImportFileComparison, 'host' | 'path'>) =>
    !allRemarks.some(({ at }) => at.host === host && at.path === path)
  const found = collectFilesToImportVerbatim(loaded.rendering, hosts, compared, secrets, seenSecrets, isUnderstood)
  const shared = new Set(Object.keys(found.texts).map((name) => name.slice(name.indexOf('/'))))
  const isFound = ({ host, path }: Pick<ImportFileComparison, 'host' | 'path'>) =>
    Object.hasOwn(found.texts, `${host}${path}`) || (path.startsWith('/etc/pve/') && shared.has(path))
  const asFound = Object.keys(found.texts).length === 0 ? {} : { asFound: found.texts }
  const draft = loadDraft({ ...kept, lab: { ...kept.lab, ...asFound } }, renderers, location)
  const plain = readers.flatMap(({ reader }) => reader.plain ?? [])
  const accesses = parseImportedFilePermissions(found.texts)
  return {
    ...draft,
    files: compared.map((file) => {
      const notes = accesses.has(`${file.host}${file.path}`) ? [] : file.notes
      const isKeptVerbatim = isFound(file) && (['meaning', 'other'].includes(file.same) || file.notes.length > 0)
      return { ...file, notes, same: isKeptVerbatim ? 'found' : file.same }
    }),
    unmanagedFiles:
      draft.definition.lab === null
        ? []
        : [
            ...hosts.flatMap((host) => listUnmanagedFiles(host, loaded.rendering, guestConfigPaths(facts), plain)),
            ...found.unimportable,
          ],
    remarks: allRemarks.map((remark) =>
      isFound(remark.at) ? { ...remark, message: `${remark.message}; the file is kept as found` } : remark,
    ),
    disagreements: [
      ...merged.disagreements,
      ...read.flatMap(({ disagreements = [] }) => disagreements),
      ...secrets.flatMap((secret) => secretConflicts(secret, seenSecrets)),
    ],
    secrets,
    seenSecrets,
  }
}

interface ServiceReadResult {
  readonly serviceName: string
  readonly read: ImportedService
}

function addGuestBackups(lab: Lab, all: readonly ServiceReadResult[]): Lab {
  const hosts = all
    .flatMap(({ read }) => Object.entries(read.guestBackups ?? {}))
    .map(([name, backup]) => {
      const host = lab.hosts[name]!
      return [name, { ...host, guest: host.guest && { ...host.guest, backup } }] as const
    })
  return { ...lab, hosts: { ...lab.hosts, ...Object.fromEntries(hosts) } }
}

function serviceDefinitions(all: readonly ServiceReadResult[]): ImportedLabDraft['services'] {
  return Object.fromEntries(
    all.flatMap(({ serviceName, read }) => (read.service === null ? [] : [[serviceName, read.service]])),
  )
}

/** Serializes the draft to YAML, then loads and renders it as if it had been read from disk. */
function loadDraft(
  { lab, services }: ImportedLabDraft,
  renderers: readonly Renderer[],
  { labPath, schema, earlierSettings }: LabFolderAndSchemaPaths,
) {
  const sources = keepEarlierSettings(serializeLab({ ...lab, services }, schema), earlierSettings)
  const parsed = parseAndValidateLab(sources, labPath, renderers)
  if (parsed.lab === null) return { sources, definition: parsed, rendering: emptyLabDesiredState(lab.name) }
  const { rendering, findings } = renderLab(parsed.lab, renderers, {})
  const definition = parsed.withFindings(findings)
  return { sources, definition, rendering: definition.lab === null ? emptyLabDesiredState(lab.name) : rendering }
}

/** A remark on an item that failed validation, pointing at the line on the host that it came from. */
function removalRemark(
  service: string | null,
  { message, at }: Finding,
  what: string,
  hosts: readonly ScannedHost[],
  readers: readonly ServiceImportReader[],
  facts: readonly ImportFact[],
): ImportRemark {
  const guest = facts.find((fact) => fact.kind === 'guest' && at.file === `guests/${fact.name}.yaml`)
  const paths = readers
    .filter(({ serviceName }) => service === null || serviceName === service)
    .flatMap(({ reader }) => reader.paths)
  return {
    at: (service === null ? guest?.at : undefined) ?? findHostFileLineForImportError(message, hosts, { paths }),
    message: `${what} was not imported: ${message}`,
  }
}

function listGuestsWithoutAddress({ hosts }: Lab, facts: readonly ImportFact[]): readonly ImportRemark[] {
  return Object.values(hosts).flatMap(({ name, guest, addresses }) => {
    if (guest === null || Object.keys(addresses).length > 0) return []
    const message = `the guest "${name}" (${guest.vmid}) has no address in the lab, so it has "os: other" and gets no services; its NICs stay as they are. To manage one, give it a valid address in Proxmox VE, and run "quorate pull"`
    return facts.flatMap((fact) => (fact.kind === 'guest' && fact.vmid === guest.vmid ? { at: fact.at, message } : []))
  })
}

/** The guests' configuration files on the nodes. The lab represents them by its guest files. */
function guestConfigPaths(facts: readonly ImportFact[]): ReadonlySet<string> {
  return new Set(facts.filter(({ kind }) => kind === 'guest').map(({ at }) => at.path))
}

/** Reports a secret that has different values on different hosts. */
function secretConflicts({ id, value, at }: ImportedSecret, all: readonly ImportedSecret[]): readonly ImportConflict[] {
  const others = all.filter((secret) => secret.id === id && secret.value !== value)
  if (others.length === 0) return []
  const places = [{ at, says: 'a value' }, ...others.map((other) => ({ at: other.at, says: 'a different value' }))]
  return [{ what: `the secret "${id}"`, places }]
}
