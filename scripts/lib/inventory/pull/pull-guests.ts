/** Brings the settings and nodes of the lab's guests, and the guests that were created by hand, into the lab. Pure. */
import { listNodes, type Host, type ImportRemark } from '../../../../renderers/renderer.ts'
import { bootDiskSlot } from '../../../../renderers/shared/guests/disks.ts'
import { importGuestSettings } from '../../../../renderers/shared/guests/import-settings.ts'
import { asMap } from '../../../../renderers/shared/collections.ts'
import { guestDefaultsFile, readGuestDefaults, type GuestDefaults } from '../../definition/guest-defaults/defaults.ts'
import { parseYaml } from '../../definition/yaml/parse-yaml.ts'
import { indexCoManagedFiles } from '../../hosts/state/setting-drift.ts'
import { importGuests, type GuestFact } from '../import-guests.ts'
import { serializeHost } from '../serialize-lab.ts'
import type { ClusterGuest } from './cluster-snapshot.ts'
import { listGuestEdits } from './guest-edits.ts'
import { fitNicsToNetworks, omitDefaults } from './guest-file.ts'
import type { LabEdit, PullObstacle } from './lab-edit.ts'
import type { PullState } from './pull-state.ts'
import type { WorkingTree } from './working-tree.ts'

interface GuestContext {
  readonly state: PullState
  readonly defaults: GuestDefaults
  readonly reservedTags: ReadonlySet<string>
  readonly working: ReturnType<typeof indexCoManagedFiles>
}

export function pullGuests(state: PullState): void {
  const { sources, lab, rendering } = state.tree
  const defaults = readGuestDefaults(
    parseYaml(sources.find(({ path }) => path === guestDefaultsFile)?.text ?? '{}').value,
    () => [],
  )
  const context = {
    state,
    defaults,
    reservedTags: listReservedTags(state.tree, defaults),
    working: indexCoManagedFiles(Object.values(rendering.hosts)),
  }
  const hosts = new Map(Object.values(lab.hosts).map((host) => [host.guest?.vmid, host]))
  const edits: (LabEdit | PullObstacle)[] = []
  for (const guest of state.cluster.guests.filter(
    ({ fact }) => state.selectedVmids?.includes(fact.vmid) ?? fact.isTemplate !== true,
  )) {
    const host = hosts.get(guest.fact.vmid)
    const { name = guest.fact.name } = host ?? {}
    if (guest.whyTemporary !== null)
      state.notes.push(`${name} (${guest.fact.vmid}) is skipped, because ${guest.whyTemporary}`)
    else if (host === undefined) addGuest(context, guest)
    else if (host.guest?.type === guest.fact.type)
      edits.push(...listNodeEdits(state, guest, host), ...listSettingEdits(context, guest, host))
  }
  state.apply(edits)
}

/** A valid lab selects no tag that no host has, except in its defaults and in lab/files/. */
function listReservedTags({ lab, sources }: WorkingTree, { byTag }: GuestDefaults): ReadonlySet<string> {
  const texts = [
    JSON.stringify(lab.services),
    ...sources.flatMap(({ path, text }) => (path.endsWith('.njk') ? [text] : [])),
  ]
  const words = new Set(texts.flatMap((text) => [/[\w-]+/g, /[\w+.-]+/g].flatMap((word) => text.match(word) ?? [])))
  return new Set([
    ...Object.values(lab.hosts).flatMap(({ name, tags }) => [name, ...tags.filter((tag) => words.has(tag))]),
    ...byTag.keys(),
    ...Object.keys(lab.files).map((path) => path.split('/')[0] ?? ''),
  ])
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

/** An import takes the first disk of a VM from the boot order, but the lab's one stays the first if that order changes. */
function keepFirstDisk({ fact, config }: ClusterGuest, { guest }: Host): ClusterGuest['fact'] {
  if (fact.type !== 'vm') return fact
  const values = new Map(config.values).set('boot', `order=${bootDiskSlot(guest?.create ?? {})}`)
  const { create } = importGuestSettings(fact.type, fact.vmid, { ...config, values })
  return { ...fact, create: { ...create, options: fact.create?.options ?? {} } }
}

function listSettingEdits(context: GuestContext, guest: ClusterGuest, host: Host): readonly (LabEdit | PullObstacle)[] {
  const { state, defaults, reservedTags, working } = context
  const {
    fact: { tags = [], pendingKeys, feet },
    path,
  } = guest
  const [plan, deployed] = [state.tree.rendering.guests?.[host.name], state.cluster.deployed.get(path)]
  const found = readGuest(context, keepFirstDisk(guest, host), [], [])
  if (plan === undefined || deployed === undefined || found?.guest?.create === undefined) return []
  // An import or an earlier pull has reported what the lab lacks of such a guest.
  const isQuiet = state.selectedVmids === null && state.cluster.untouched.has(path)
  // Proxmox VE may have written a tag of the lab in lower case.
  const asStored = (tag: string) => (tags.includes(tag) ? tag : tag.toLowerCase())
  const kept = host.tags.filter((tag) => tags.includes(asStored(tag)))
  const added = tags.filter((tag) => !kept.map(asStored).includes(tag))
  for (const tag of added.filter((each) => !isQuiet && !found.tags.includes(each)))
    state.notes.push(`the tag "${tag}" stays on ${host.name} only, because the lab would select hosts by it`)
  if (!isQuiet && feet.length > Object.keys(found.addresses).length)
    state.notes.push(
      `a NIC of ${host.name} is not pulled, because it has no address or no network of its own in networks.yaml`,
    )
  if (pendingKeys !== undefined)
    state.notes.push(
      `${host.name} has pending changes of ${pendingKeys.join(', ')}, which apply at its next start; the lab gets the new values`,
    )
  const versions = {
    host,
    plan,
    node: guest.fact.node,
    isQuiet,
    imported: { ...found, tags: [...kept, ...added.filter((tag) => found.tags.includes(tag))] },
    deployed,
    working: working.get(path),
    text: state.cluster.texts.get(path) ?? '',
  }
  return listGuestEdits(state.tree.lab, defaults, reservedTags, versions)
}

function listNodeEdits(
  state: PullState,
  { fact: { node, vmid }, path, isUnderHa }: ClusterGuest,
  { name, guest }: Host,
): readonly LabEdit[] {
  const wanted = guest?.node ?? ''
  const deployed = state.cluster.deployed.get(path)?.path.split('/')[4] ?? wanted
  if (node === wanted || node === deployed) return []
  const home = state.facts.get(wanted)
  const isHomeDrained = home === undefined || home.isUpkeepOpen === true || home.maintenance?.node === home.host
  const isMoving = [...state.facts.values()].some(({ relocations }) => relocations?.some((each) => each.vmid === vmid))
  if (deployed !== wanted) state.conflicts.push(`${name}: node is ${node}, the lab says ${wanted}`)
  else if (state.selectedVmids === null && (isUnderHa || isMoving || isHomeDrained))
    state.notes.push(`${name} may be on ${node} only for now; to make that its node, run "quorate pull ${name}"`)
  else
    return [
      { subject: `the node of ${name}`, file: `guests/${name}.yaml`, update: (file) => ({ ...asMap(file), node }) },
    ]
  return []
}

function addGuest(context: GuestContext, guest: ClusterGuest): void {
  const { state, defaults } = context
  const { lab, sources } = state.tree
  const { vmid } = guest.fact
  if (guest.wasManaged && state.selectedVmids === null) {
    state.notes.push(
      `${guest.fact.name} (${vmid}) is skipped, because its VMID was removed from the lab; to add it, run "quorate pull ${vmid}"`,
    )
    return
  }
  const remarks: ImportRemark[] = []
  const fileNames = sources.flatMap(({ path }) => /^guests\/(.*)\.yaml$/.exec(path)?.[1] ?? [])
  const found = readGuest(
    context,
    guest.fact,
    [...fileNames, ...context.reservedTags, ...Object.values(lab.hosts).flatMap(({ tags }) => tags)],
    remarks,
  )
  state.notes.push(...remarks.map(({ message }) => message))
  if (found === undefined) return
  const host = fitNicsToNetworks(lab, found, state.cluster.texts.get(guest.path) ?? '')
  const edit = { subject: `the guest ${host.name} (${vmid})`, file: `guests/${host.name}.yaml` }
  state.apply([{ ...edit, update: () => omitDefaults(defaults, serializeHost(lab, host, host)) }])
  // A guest that was created by hand rarely accepts the deployer's key.
  if ((state.tree.rendering.hosts[host.name]?.parts ?? []).length === 0) return
  state.apply([{ ...edit, update: (file) => ({ ...asMap(file), os: 'other' }) }])
  state.notes.push(
    `${host.name} has "os: other", so that it gets no files from the services for all guests; remove that once quorate can log in`,
  )
}
