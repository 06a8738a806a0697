/** Reads the key files of the hosts whose SSH keys change, and of the nodes. */
import pLimit from 'p-limit'
import { unique } from '../../../../renderers/shared/collections.ts'
import { authorizedKeysFolder, type SshKeyHost } from '../../../../renderers/shared/ssh-keys.ts'
import type { HostConfigBundle, LabRendering } from '../../bundle/rendering.ts'
import type { DeploymentRun } from '../../engine/run.ts'
import { reasonOf } from '../../failure.ts'
import { runChangingHostCommand } from '../../hosts/client/commands.ts'
import { readKeyFiles, type HostKeyFiles, type HostShell, type KeyFile } from '../../hosts/client/key-files.ts'
import { isSelectedByOnly } from '../../hosts/host-selection.ts'
import { findBundleFile } from '../../hosts/state/bundle-lookup.ts'
import type { LabFacts } from '../../hosts/state/facts.ts'
import { indexGuestStates } from '../../hosts/state/guest-state.ts'
import { pmxcfsInstanceId } from '../../hosts/state/pmxcfs-sharing.ts'
import { maxConcurrentHosts } from '../../hosts/state/survey.ts'
import { mapConcurrently } from '../../map-concurrently.ts'
import { runInGuest } from '../../proxmox/guests.ts'
import { readCloudInitKeys } from '../../proxmox/guests/cloud-init-keys.ts'
import { hasKeysOfNode, type SshKeyAssessment, type TrackedLogin } from './assess.ts'

/** Stands for the path of the keys in a VM's configuration. */
export const cloudInitPath = 'cloud-init'

export interface SurveyedFile extends KeyFile {
  /** Set if the lab renders the file, so that only a step changes it. */
  readonly isManaged: boolean
  /** What the file has once the steps have run. */
  readonly futureLines: readonly string[]
}

export interface HostSurvey extends Omit<HostKeyFiles, 'files'> {
  readonly host: SshKeyHost
  readonly files: readonly SurveyedFile[]
  readonly shell: HostShell
  /** The same for all nodes that share /etc/pve. Null for other hosts. */
  readonly cluster: string | null
  /** Set for a guest that has got its keys from its node. */
  readonly guest?: { readonly node: string; readonly vmid: number; readonly type: 'lxc' | 'qemu' }
  /** The public keys that this run may log in with. */
  readonly deployerKeys: readonly string[]
}

export interface LabSurvey {
  readonly hosts: ReadonlyMap<string, HostSurvey>
  /** Why a host could not be read. */
  readonly errors: ReadonlyMap<string, string>
}

/** `facts` are those before or after the steps. Skips the guests that do not exist yet. */
export async function surveyKeyFiles(
  run: DeploymentRun,
  facts: LabFacts,
  assessment: SshKeyAssessment,
  due: readonly TrackedLogin[],
): Promise<LabSurvey> {
  const isWanted = ({ name, kind }: SshKeyHost) =>
    kind === 'node' ? facts.has(name) : due.some(({ host }) => host === name) && facts.get(name)?.isUncreated !== true
  const wanted = [...assessment.hosts.values()].filter(isWanted)

  const limit = pLimit(maxConcurrentHosts)
  const errors = new Map<string, string>()
  const surveys = await mapConcurrently(wanted, (host) =>
    limit(surveyHost, run, facts, host, due).catch((error: unknown) => void errors.set(host.name, reasonOf(error))),
  )
  return { hosts: new Map(surveys.flatMap((each) => (each === undefined ? [] : [[each.host.name, each]]))), errors }
}

async function surveyHost(
  run: DeploymentRun,
  facts: LabFacts,
  host: SshKeyHost,
  due: readonly TrackedLogin[],
): Promise<HostSurvey> {
  const { session, target } = run
  const { name } = host
  const fact = facts.get(name)
  const guest = locateGuest(target, facts, name)
  // A guest without files may not accept this run's key.
  const isThroughNode = guest !== undefined && fact === undefined
  const shell = isThroughNode ? openGuestShell(run, name, guest) : openShell(run, name)

  const dueUsers = due.filter((login) => host.kind === 'node' || login.host === name).map(({ user }) => user)
  const found = await readKeyFiles(shell, unique(['root', host.loginUser, ...dueUsers, ...Object.keys(host.keys)]))
  const deployed = fact?.manifest ?? undefined
  const wanted = isSelectedByOnly(run, name) ? target.hosts[name] : deployed
  const change = { deployed, wanted, contents: target.contents }
  const files = found.files.map((file) => predictFile(file, found.accounts, change))
  if (guest?.type === 'qemu') {
    const { user = host.loginUser, lines } = await readCloudInitKeys(session, guest)
    const flags = { isRead: false, isShared: false, isManaged: false }
    files.push({ user, path: cloudInitPath, lines, futureLines: lines, ...flags })
  }

  const cluster = fact === undefined || fact.pve === null ? null : pmxcfsInstanceId(fact)
  const loginKeys = await session.loginKeys(isThroughNode ? guest.node : name)
  const deployerKeys = loginKeys.map((key) => key.replace(/=+$/, ''))
  return { ...found, host, files, shell, cluster, deployerKeys, ...(guest !== undefined && { guest }) }
}

export function openShell({ session }: DeploymentRun, host: string): HostShell {
  return { host, run: (argv) => runChangingHostCommand(session, host, argv) }
}

function openGuestShell({ session }: DeploymentRun, host: string, guest: NonNullable<HostSurvey['guest']>): HostShell {
  const commands = { query: (node: string, argv: readonly string[]) => runChangingHostCommand(session, node, argv) }
  return { host, run: (argv) => runInGuest(commands, guest, argv) }
}

function locateGuest(target: LabRendering, facts: LabFacts, name: string): HostSurvey['guest'] {
  const plan = target.guests?.[name]
  if (plan === undefined || !hasKeysOfNode(target, name)) return undefined
  const node = indexGuestStates(facts).get(plan.vmid)?.node ?? plan.node
  return { node, vmid: plan.vmid, type: plan.tool === 'qm' ? 'qemu' : 'lxc' }
}

interface HostChange extends Pick<LabRendering, 'contents'> {
  readonly deployed: HostConfigBundle | undefined
  readonly wanted: HostConfigBundle | undefined
}

function predictFile(file: KeyFile, accounts: readonly string[], change: HostChange): SurveyedFile {
  const wanted = findBundleFile(change.wanted, file.path)
  const current = findBundleFile(change.deployed, file.path)
  const isListFile = file.path.startsWith(`${authorizedKeysFolder}/`)
  if (wanted === null) {
    const isRemoved = current !== null && isListFile
    return { ...file, isManaged: current !== null, futureLines: isRemoved ? [] : file.lines }
  }
  if (wanted.renderHash === current?.renderHash) return { ...file, isManaged: true, futureLines: file.lines }

  const text = (change.contents[wanted.content] ?? []).filter((piece) => typeof piece === 'string').join('')
  // The step that adds such a file also makes sshd read it.
  const isRead = file.isRead || (isListFile && current === null && accounts.includes(file.user))
  return { ...file, isRead, isManaged: true, futureLines: text.split('\n') }
}
