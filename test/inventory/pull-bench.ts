/** Runs `pull` on a lab's files and on the files of its one node, without hosts. */
import * as assert from 'uvu/assert'
import { renderers as allRenderers } from '../../renderers/index.ts'
import { proxmoxImportReader } from '../../renderers/proxmox/read/read.ts'
import { isGuestConfigPath } from '../../renderers/shared/guests/config-path.ts'
import { normalizePendingGuestConfig } from '../../renderers/shared/guests/view.ts'
import { renderLab } from '../../scripts/lib/bundle/render.ts'
import { parseAndValidateLab } from '../../scripts/lib/definition/definition.ts'
import type { HostFacts } from '../../scripts/lib/hosts/state/facts.ts'
import { listDriftedSettings } from '../../scripts/lib/hosts/state/setting-drift.ts'
import { liveCoManagedFile, isCoManagedFile, mergeCoManagedFile } from '../../scripts/lib/hosts/state/shared-entries.ts'
import { planPull } from '../../scripts/lib/inventory/pull/plan-pull.ts'
import type { ScannedHost } from '../../scripts/lib/inventory/scan-hosts.ts'
import { rootOwnedFile } from './import-from-files.ts'

/** The other services only cost time. */
const renderers = allRenderers.filter(({ service }) => ['interfaces', 'proxmox'].includes(service))

/** By path. */
export type Texts = Readonly<Record<string, string>>

const oneNodeLab: Texts = {
  'lab.yaml': 'name: home\nplatform: proxmox\ndebian: 13\nmanagement: { network: lan }\n',
  'networks.yaml': `lan: { carrier: physical, subnets: [192.0.2.0/24], bridge: vmbr0, gateway: 192.0.2.1 }
iot: { carrier: physical, subnets: [10.20.0.0/24], bridge: vmbr0, vlan: 20 }
dmz: { carrier: physical, subnets: [10.30.0.0/24], bridge: vnet1 }
`,
  'nodes/pve1.yaml': 'id: 1\naddresses: { lan: { port: eno1, address: 192.0.2.11 } }\n',
  'services/proxmox.yaml': 'version: 9\n',
}

export type LoadedLab = ReturnType<typeof loadLab>

/** Fails if the lab has an error. */
export function loadLab(own: Texts) {
  const files = { ...oneNodeLab, ...own }
  const sources = Object.entries(files).map(([path, text]) => ({ path, text }))
  const { lab, errors, problems } = parseAndValidateLab(sources, '', renderers)
  assert.equal(errors, [], errors.map(({ message }) => message).join())
  const { rendering, findings } = renderLab(lab!, renderers, {})
  assert.equal(
    findings.filter(({ severity }) => severity === 'error'),
    [],
  )
  const shared = rendering.hosts['pve1']!.parts.flatMap((part) => part.files.filter(isCoManagedFile))
  return { files, sources, lab: lab!, rendering, problems, shared }
}

/** What the node reports if it has these files after a deployment of the lab. Each of them counts as edited. */
export function inspect({ rendering, shared }: LoadedLab, onNode: Texts, isUntouched = false) {
  const views = Object.entries(onNode).map(([path, text]) => [
    path,
    isGuestConfigPath(path) ? normalizePendingGuestConfig(text) : text,
  ])
  const read = { host: 'pve1', pve: null, manifest: rendering.hosts['pve1'], texts: Object.fromEntries(views) as Texts }
  const managed = shared.map(({ path, store }) => {
    const hasDrift = listDriftedSettings(read as HostFacts, path).length > 0
    return { path, store, intact: hasDrift ? 'edited' : 'yes', ...(!isUntouched && { hasOtherEdits: true }) }
  })
  return new Map([['pve1', { ...read, managed } as unknown as HostFacts]])
}

export function listDrift(lab: LoadedLab, onNode: Texts) {
  return Object.keys(onNode).flatMap((path) => listDriftedSettings(inspect(lab, onNode).get('pve1'), path))
}

/** The files that a deployment of `next` would write. A guest restarts only if its configuration is among them. */
export function listDeployedChanges(deployed: LoadedLab, next: LoadedLab, onNode: Texts): readonly string[] {
  const facts = inspect(deployed, onNode)
  return next.shared.flatMap((file) => {
    const current = liveCoManagedFile(facts, 'pve1', file)
    const merged = mergeCoManagedFile(file, current).toString('latin1')
    // The web interface deletes "onboot" to turn it off, and a deployment spells that out.
    const isSame = [merged, merged.replace('onboot: 0\n', '')].includes(current.text)
    return Object.hasOwn(onNode, file.path) && !isSame ? [merged] : []
  })
}

interface PullSettings {
  /** The lab with edits that are not deployed. */
  readonly working?: LoadedLab
  readonly isUntouched?: boolean
  readonly guests?: readonly string[]
}

/** `after` is the lab with the result. */
export function pull(
  deployed: LoadedLab,
  onNode: Texts,
  { working = deployed, isUntouched, guests = [] }: PullSettings = {},
) {
  const files = Object.fromEntries(Object.entries(onNode).map(([path, text]) => [path, rootOwnedFile(text)]))
  const empty = { standing: [], missing: [], enabled: [], unreadableFiles: [] }
  const node: ScannedHost = { name: 'pve1', platform: 'proxmox', debian: '13.1', files, ...empty }
  const plan = planPull({
    tree: working,
    reader: proxmoxImportReader,
    renderers,
    schema: 'lab.schema.json',
    nodes: [node],
    facts: inspect(deployed, onNode, isUntouched),
    guests,
  })
  const written = Object.fromEntries(plan.files.map(({ path, after }) => [path, after]))
  return { ...plan, written, after: plan.files.length === 0 ? working : loadLab({ ...working.files, ...written }) }
}
