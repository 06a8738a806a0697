/** Brings the settings and nodes of the lab's guests, and the guests that were created by hand, into the lab. Pure. */
import { listNodes, type Host, type ImportRemark } from '../../../../renderers/renderer.ts'
import { bootDiskSlot } from '../../../../renderers/shared/guests/disks.ts'
import { importGuestSettings } from '../../../../renderers/shared/guests/import-settings.ts'
import { asMap } from '../../../../renderers/shared/collections.ts'
import { backupIntervals, findBackupJobId, isBackedUpByDefault } from '../../../../renderers/shared/model/backups.ts'
import { backupJobsPath } from '../../bundle/guests/withhold-guests.ts'
import { parseBackupJobs, selectsGuest } from '../../proxmox/cluster/config/backup-coverage.ts'
import { guestDefaultsFile, readGuestDefaults, type GuestDefaults } from '../../definition/guest-defaults/defaults.ts'
import { parseYaml } from '../../definition/yaml/parse-yaml.ts'
import { importGuests, type GuestFact } from '../import-guests.ts'
import { serializeHost } from '../serialize-lab.ts'
import type { ClusterGuest } from './cluster-snapshot.ts'
import { listGuestEdits } from './guest-edits.ts'
import { fitNicsToNetworks, omitDefaults } from './guest-file.ts'
import type { LabEdit, PullChange } from './lab-edit.ts'
import { indexWorkingFiles, applyChanges, type PullState, type WorkingTree } from './working-tree.ts'
import { findReplacedGuests } from '../../proxmox/guests/identity.ts'

interface GuestContext {
  readonly state: PullState
  readonly defaults: GuestDefaults
  readonly reservedTags: ReadonlySet<string>
  readonly working: ReturnType<typeof indexWorkingFiles>
}

export function pullGuests(state: PullState): void {
  const { tree, selectedVmids } = state
  const defaultsText = tree.sources.find(({ path }) => path === guestDefaultsFile)?.text ?? '{}'
  const defaults = readGuestDefaults(parseYaml(defaultsText).value, () => [])
  const context = { state, defaults, reservedTags: listReservedTags(tree, defaults), working: indexWorkingFiles(tree) }
  const hosts = new Map(Object.values(tree.lab.hosts).map((host) => [host.guest?.vmid, host]))
  const replaced = findReplacedGuests(state.facts, tree.rendering)
  const changes: PullChange[] = []
  for (const guest of state.cluster.guests) {
    const { name, vmid, type, isTemplate } = guest.fact
    const isSelected = selectedVmids?.includes(vmid) ?? isTemplate !== true
    if (!isSelected || replaced.some((each) => each.vmid === vmid)) continue
    const host = hosts.get(vmid)
    const skip = (why: string) => state.notes.push(`${host?.name ?? name} (${vmid}) is skipped, because ${why}`)
    if (guest.whyTemporary !== null) skip(guest.whyTemporary)
    else if (host === undefined && guest.wasManaged && selectedVmids === null)
      skip(`its VMID was removed from the lab; to add it, run "quorate pull ${vmid}"`)
    else if (host === undefined) addGuest(context, guest)
    else if (host.guest?.type === type)
      changes.push(...listNodeEdits(state, guest, host), ...listSettingEdits(context, guest, host))
  }
  applyChanges(state, changes)
}

/** A valid lab selects no tag that no host has, except in its defaults and in lab/files/. */
function listReservedTags({ lab, sources }: WorkingTree, { byTag }: GuestDefaults): ReadonlySet<string> {
  const templates = sources.filter(({ path }) => path.endsWith('.njk'))
  const texts = [JSON.stringify(lab.services), ...templates.map(({ text }) => text)]
  const words = new Set(texts.flatMap((text) => [/[\w-]+/g, /[\w+.-]+/g].flatMap((word) => text.match(word) ?? [])))
  return new Set([
    ...Object.values(lab.hosts).flatMap(({ name, tags }) => [name, ...tags.filter((tag) => words.has(tag))]),
    ...byTag.keys(),
    ...Object.keys(lab.files).map((path) => path.split('/')[0] ?? ''),
  ])
}

function addGuest(context: GuestContext, { fact, path }: ClusterGuest): void {
  const { state, defaults, reservedTags } = context
  const { lab, sources } = state.tree
  const remarks: ImportRemark[] = []
  const fileNames = sources.flatMap((source) => /^guests\/(.*)\.yaml$/.exec(source.path)?.[1] ?? [])
  const takenNames = [...fileNames, ...reservedTags, ...Object.values(lab.hosts).flatMap(({ tags }) => tags)]
  const found = readGuest(context, fact, takenNames, remarks)
  for (const { message } of remarks) state.notes.push(message)
  if (found === undefined) return
  const host = fitNicsToNetworks(lab, found, state.cluster.texts.get(path) ?? '')
  const edit = { subject: `the guest ${host.name} (${fact.vmid})`, file: `guests/${host.name}.yaml` }
  applyChanges(state, [{ ...edit, update: () => omitDefaults(defaults, serializeHost(lab, host, host)) }])
  keepBackupsAsFound(state, edit, host.name)
  // A guest that was created by hand rarely accepts the deployer's key.
  if ((state.tree.rendering.hosts[host.name]?.parts ?? []).length === 0) return
  applyChanges(state, [{ ...edit, update: (file) => ({ ...asMap(file), os: 'other' }) }])
  const note = `${host.name} has "os: other", so that it gets no files from the services for all guests; remove that once quorate can log in`
  state.notes.push(note)
}

/** By default, the guest would join the daily job, whose retention then applies to the backups that it has. */
function keepBackupsAsFound(state: PullState, edit: Pick<LabEdit, 'subject' | 'file'>, name: string): void {
  const { lab } = state.tree
  const host = lab.hosts[name]
  if (host?.guest == null || !isBackedUpByDefault(lab, host)) return

  const { vmid } = host.guest
  const jobs = state.nodes.flatMap(({ files }) => parseBackupJobs(files[backupJobsPath]?.text ?? ''))
  const isInJob = (id: string) => jobs.some((job) => job.id === id && selectsGuest(job, { vmid }))
  const backup = backupIntervals.find((interval) => isInJob(findBackupJobId(lab, interval))) ?? false
  applyChanges(state, [{ ...edit, update: (file) => ({ ...asMap(file), backup }) }])
  if (backup === false)
    state.notes.push(
      `${name} has "backup: false", because no job of the lab backs it up; remove that to back it up daily`,
    )
}

function listNodeEdits(state: PullState, { fact, path, isUnderHa }: ClusterGuest, { name, guest }: Host): LabEdit[] {
  const { node, vmid } = fact
  const wanted = guest?.node ?? ''
  const deployed = state.cluster.deployed.get(path)?.path.split('/')[4] ?? wanted
  if (node === wanted || node === deployed) return []
  const home = state.facts.get(wanted)
  const isHomeDrained = home === undefined || home.isUpkeepOpen === true || home.maintenance?.node === home.host
  const isMoving = [...state.facts.values()].some(({ relocations }) => relocations?.some((each) => each.vmid === vmid))
  const update = (file: unknown) => ({ ...asMap(file), node })
  if (deployed !== wanted) state.conflicts.push(`${name}: node is ${node}, the lab says ${wanted}`)
  else if (state.selectedVmids === null && (isUnderHa || isMoving || isHomeDrained))
    state.notes.push(`${name} may be on ${node} only for now; to make that its node, run "quorate pull ${name}"`)
  else return [{ subject: `the node of ${name}`, file: `guests/${name}.yaml`, update }]
  return []
}

function listSettingEdits(context: GuestContext, guest: ClusterGuest, host: Host): readonly PullChange[] {
  const { state, defaults, reservedTags, working } = context
  const { tree, cluster, notes } = state
  const { tags = [], pendingKeys, feet, node } = guest.fact
  const { name } = host
  const plan = tree.rendering.guests?.[name]
  const deployed = cluster.deployed.get(guest.path)
  const found = readGuest(context, keepFirstDisk(guest, host))
  if (plan === undefined || deployed === undefined || found?.guest?.create === undefined) return []
  // An import or an earlier pull has reported what the lab lacks of such a guest.
  const isQuiet = state.selectedVmids === null && cluster.untouched.has(guest.path)
  // Proxmox VE may have written a tag of the lab in lower case.
  const asStored = (tag: string) => (tags.includes(tag) ? tag : tag.toLowerCase())
  const kept = host.tags.filter((tag) => tags.includes(asStored(tag)))
  const added = tags.filter((tag) => !kept.map(asStored).includes(tag))
  for (const tag of added.filter((each) => !isQuiet && !found.tags.includes(each)))
    notes.push(`the tag "${tag}" stays on ${name} only, because the lab would select hosts by it`)
  if (!isQuiet && feet.length > Object.keys(found.addresses).length)
    notes.push(`a NIC of ${name} is not pulled, because it has no address or no network of its own in networks.yaml`)
  const pending = pendingKeys?.join(', ')
  if (pending !== undefined)
    notes.push(`${name} has pending changes of ${pending}, which apply at its next start; the lab gets the new values`)
  const imported = { ...found, tags: [...kept, ...added.filter((tag) => found.tags.includes(tag))] }
  const versions = { deployed, working: working.get(guest.path), text: cluster.texts.get(guest.path) ?? '' }
  return listGuestEdits(tree.lab, reservedTags, { ...versions, host, plan, node, defaults, isQuiet, imported })
}

/** An import takes the first disk of a VM from the boot order, but the lab's one stays the first if that order changes. */
function keepFirstDisk({ fact, config }: ClusterGuest, { guest }: Host): GuestFact {
  if (fact.type !== 'vm') return fact
  const values = new Map(config.values).set('boot', `order=${bootDiskSlot(guest?.create ?? {})}`)
  const { create } = importGuestSettings(fact.type, fact.vmid, { ...config, values })
  return { ...fact, create: { ...create, options: fact.create?.options ?? {} } }
}

function readGuest(
  context: GuestContext,
  fact: GuestFact,
  takenNames: readonly string[] = [],
  remarks: ImportRemark[] = [],
): Host | undefined {
  const { tree, cluster } = context.state
  const { networks } = tree.lab
  const nodes = listNodes(tree.lab)
  const reservedTags = [...context.reservedTags, ...cluster.guests.map((each) => each.fact.name)]
  return importGuests([fact], { nodes, networks, remarks, areExisting: true, takenNames, reservedTags })[0]
}
