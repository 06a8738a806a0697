/** Refuses a change that would lock quorate out of a host, by removing its SSH key or turning off SSH or the network. */
import type { LabRendering } from '../../bundle/rendering.ts'
import { refused } from '../../failure.ts'
import type { Rollout, HostWrite } from '../../rollout/rollout.ts'
import { inspectFilesOnHost } from '../../hosts/state/inspect.ts'
import { runBatchedCommands } from '../../hosts/probe.ts'
import type { Session } from '../../hosts/session.ts'
import { unique } from '../../../../renderers/shared/collections.ts'
import { accessProvidedByUnit, accessProviderUnits } from '../../../../renderers/shared/boot/essential-units.ts'
import { listSystemctlCalls, type SystemctlCall } from '../../../../renderers/shared/boot/systemctl-calls.ts'
import { mapConcurrently } from '../../map-concurrently.ts'
import type { RolloutState } from '../../engine/step/rollout-state.ts'
import { reportWarningsOnce, type DeploymentRun } from '../../engine/run.ts'
import { listPlannedChanges } from '../step-writes.ts'
import script from './access-units.sh'

/** Matches the files of any service, such as /root/.ssh/authorized_keys2 or /etc/ssh/authorized_keys/anna. */
const authorizedKeysPattern = /\/authorized_keys(?:2?$|\/)/

/** On Proxmox VE, root's authorized_keys is a symlink to this file. */
const clusterAuthorizedKeys = '/etc/pve/priv/authorized_keys'

/** The future content of each file by path, or null if the file is removed. */
type PlannedContents = ReadonlyMap<string, string | null>

/**
 * Refuses to remove the deployer's key from the last file that authorizes it. The step would detect the lockout and roll
 * back, but it can be predicted now. Only hosts whose authorized_keys files change are queried.
 */
export async function refuseSshKeyLockout(session: Session, target: LabRendering, rollout: Rollout): Promise<void> {
  const changes = listPlannedChanges(rollout)
  const keyFileChanges = changes.filter(({ path, stays }) => authorizedKeysPattern.test(path) && stays !== true)
  // A guest that does not exist yet cannot be asked. Its step still tests the login.
  const isNew = (host: string) => rollout.makes?.some((guest) => guest.host === host) === true
  const hosts = unique(keyFileChanges.map(({ host }) => host)).filter((host) => !isNew(host))
  const checks = hosts.toSorted().map(async (host) => {
    const paths = keyFileChanges.filter((change) => change.host === host).map(({ path }) => path)
    const planned = new Map(paths.map((path) => [path, targetFileText(target, host, path)]))
    return { host, path: await findFileLosingKey(session, host, target.hosts[host]?.way.user ?? 'root', planned) }
  })
  const lost = (await Promise.all(checks)).filter(({ path }) => path !== null)
  const first = lost[0]
  if (first === undefined) return
  const names = lost.map(({ host }) => host).join(', ')
  throw refused('ssh-lockout', lost.map(({ host, path }) => `${host}:${path}`).join(', '), {
    what: `quorate would lose SSH access to ${names}, because this change removes its key from ${first.path}, the only file that has it`,
    next: 'keep that key in the lab; to replace it, add the new key and deploy, then remove the old key and deploy with "--identity NEW-KEY"',
    suggests: { identity: true },
  })
}

function targetFileText(target: LabRendering, host: string, path: string): string | null {
  const file = target.hosts[host]?.parts.flatMap(({ files }) => files).find((candidate) => candidate.path === path)
  const text = file === undefined ? undefined : target.contents[file.content]
  return text?.filter((piece) => typeof piece === 'string').join('') ?? null
}

/**
 * Returns the file that the key is removed from. Returns null if the key remains authorized, or if it is unknown what
 * authorizes it.
 */
async function findFileLosingKey(
  session: Session,
  host: string,
  user: string,
  planned: PlannedContents,
): Promise<string | null> {
  const keys = await session.loginKeys(host)
  const [sshdConfig, account] = await runBatchedCommands(host, session, [
    ['sshd', '-T', '-C', `user=${user},host=localhost,addr=127.0.0.1`],
    ['getent', 'passwd', user],
  ])
  const home = account?.stdout.split(':')[5] ?? (user === 'root' ? '/root' : `/home/${user}`)
  const files = parseAuthorizedKeysFiles(sshdConfig?.stdout ?? '', user, home)
  const { paths, texts } = await inspectFilesOnHost(host, session, files, [...files, clusterAuthorizedKeys])
  const isLink = (file: string) => paths[file]?.kind === 'other'
  // A symlinked key file is assumed to point to the cluster's authorized_keys. If that file is missing or empty, the
  // link's target is unknown.
  if (files.some(isLink) && (texts[clusterAuthorizedKeys] ?? '') === '') return null
  const containsKey = (text: string | null | undefined) => keys.some((key) => text?.split(/\s+/).includes(key) === true)
  const filesWithKey = files.filter((file) => containsKey(texts[isLink(file) ? clusterAuthorizedKeys : file]))
  const keyRemains = [...planned.values()].some(containsKey) || filesWithKey.some((file) => !planned.has(file))
  return keyRemains ? null : (filesWithKey[0] ?? null)
}

/** The files in which sshd looks for keys, from "sshd -T" (sshd_config(5), AuthorizedKeysFile and TOKENS). */
function parseAuthorizedKeysFiles(sshdConfig: string, user: string, home: string): readonly string[] {
  const names = /^authorizedkeysfile (.+)$/m.exec(sshdConfig)?.[1]?.split(' ') ?? []
  const paths = names.map((name) => name.replaceAll('%u', user).replaceAll('%h', home).replaceAll('%%', '%'))
  return paths.filter((path) => path !== 'none').map((path) => (path.startsWith('/') ? path : `${home}/${path}`))
}

type Calls = readonly SystemctlCall[]

interface ProviderState {
  readonly unit: string
  readonly isEnabled: boolean
  readonly isMasked: boolean
  readonly isActive: boolean
  /** False for a network manager whose files name no interface. */
  readonly isConfigured: boolean
}

/**
 * Refuses to disable or mask the last unit that provides SSH or the network. The step itself would succeed, because the
 * unit keeps running until the next boot. Only hosts on which such a unit is turned off are queried.
 */
export async function refuseLockoutAtNextBoot(run: DeploymentRun, { rollout, facts }: RolloutState): Promise<void> {
  const writes = rollout.waves.flat().flatMap((step) => step.writes)
  const candidates = [...Map.groupBy(writes, ({ host }) => host)]
    .map(([host, own]) => ({ host, own, calls: own.flatMap(listProviderCalls) }))
    .filter(({ calls }) => calls.some(isTurningOff))
  const results = await mapConcurrently(candidates, async ({ host, own, calls }) => {
    // A guest that does not exist yet cannot be asked, and stays accessible from its node.
    const before = facts.get(host)?.isUncreated === true ? [] : await queryProviders(run.session, host, calls)
    const after = before.map((state) => predictState(state, calls, own))
    return { host, losses: describeLosses(before, after), warnings: listWarnings(before, after, calls) }
  })
  const lockedOut = results.filter(({ losses }) => losses.length > 0)
  if (lockedOut.length > 0) {
    const hosts = lockedOut.map(({ host }) => host).join(', ')
    throw refused('ssh-lockout', hosts, {
      what: `quorate would be locked out of ${hosts} after the next boot, because this change turns off ${unique(lockedOut.flatMap(({ losses }) => losses)).join('; ')}`,
      next: 'keep the unit enabled, or enable its replacement in the same change with "{ unit: NAME, do: enable }". If the action is in "onRemove", first deploy the item without it. If a unit that quorate does not know takes over, disable the old one on the host first',
    })
  }
  const all = results.flatMap(({ host, warnings }) => warnings.map((warning) => `${host}: ${warning}`))
  reportWarningsOnce(run, all)
}

function isTurningOff({ verb }: SystemctlCall): boolean {
  return verb === 'disable' || verb === 'mask'
}

function listProviderCalls({ acts }: HostWrite): readonly SystemctlCall[] {
  return listSystemctlCalls(acts).filter(({ unit }) => accessProvidedByUnit(unit) !== null)
}

/** If systemd does not answer, the units that the change turns off count as the only enabled ones. */
async function queryProviders(session: Session, host: string, calls: Calls): Promise<readonly ProviderState[]> {
  const units = Object.values(accessProviderUnits).flat()
  const [result] = await runBatchedCommands(host, session, [['sh', '-c', script.text, 'sh', ...units]])
  const rows = (result?.stdout.split('\n') ?? []).map((line) => line.split(' '))
  return units.map((unit) => {
    const assumed = calls.some((call) => call.unit === unit && isTurningOff(call)) ? 'enabled' : 'disabled'
    const [, enablement = assumed, activity, configuration] = rows.find(([name]) => name === unit) ?? []
    return {
      unit,
      // netplan's generator enables systemd-networkd at runtime, on every boot.
      isEnabled: enablement === 'enabled' || (enablement === 'enabled-runtime' && unit === 'systemd-networkd.service'),
      isMasked: enablement === 'masked',
      isActive: activity === 'active',
      isConfigured: configuration !== 'empty',
    }
  })
}

const configurationPaths: Readonly<Record<string, RegExp>> = {
  'networking.service': /^\/etc\/network\/interfaces/,
  'systemd-networkd.service': /^\/etc\/(?:systemd\/network\/.*\.network$|netplan\/)/,
}

function predictState(state: ProviderState, calls: Calls, writes: readonly HostWrite[]): ProviderState {
  const endsWith = (on: string, off: string, initial: boolean) => {
    const last = calls.findLast(({ unit, verb }) => unit === state.unit && (verb === on || verb === off))
    return last === undefined ? initial : last.verb === on
  }
  const written = writes.flatMap(({ changes }) => changes).filter(({ kind }) => kind !== 'removed')
  return {
    ...state,
    isEnabled: endsWith('enable', 'disable', state.isEnabled),
    isMasked: endsWith('mask', 'unmask', state.isMasked),
    isConfigured: state.isConfigured || written.some(({ path }) => configurationPaths[state.unit]?.test(path) === true),
  }
}

/** ssh.socket only starts ssh.service, so it is useless while that is masked. */
function startsAtBoot({ unit, isEnabled, isMasked }: ProviderState, all: readonly ProviderState[]): boolean {
  const isUseless = unit === 'ssh.socket' && all.some((other) => other.unit === 'ssh.service' && other.isMasked)
  return isEnabled && !isMasked && !isUseless
}

function describeLosses(before: readonly ProviderState[], after: readonly ProviderState[]): readonly string[] {
  const pairs = before.map((old, index) => ({ old, next: after[index] as ProviderState }))
  return [...Map.groupBy(pairs, ({ old }) => accessProvidedByUnit(old.unit) ?? '')].flatMap(([provided, units]) => {
    // A running unit that is not enabled may be pulled in by another one, which only masking prevents.
    const lost = units.filter(({ old, next }) =>
      startsAtBoot(old, before) ? !startsAtBoot(next, after) : old.isActive && !old.isMasked && next.isMasked,
    )
    const wasIdle = lost.every(({ old }) => !old.isConfigured)
    const hasOther = units.some(({ old, next }) =>
      startsAtBoot(next, after)
        ? next.isConfigured || !old.isEnabled || wasIdle
        : wasIdle && old.isActive && old.isConfigured,
    )
    if (lost.length === 0 || hasOther) return []
    return [`${lost.map(({ old }) => old.unit).join(' and ')}, and no other enabled unit provides ${provided}`]
  })
}

function listWarnings(before: readonly ProviderState[], after: readonly ProviderState[], calls: Calls): string[] {
  const wasEnabled = (name: string) => before.some(({ unit, isEnabled }) => unit === name && isEnabled)
  const warnings: string[] = []
  for (const { unit, isEnabled, isConfigured } of after)
    if (isEnabled && !isConfigured && !wasEnabled(unit))
      warnings.push(`${unit} is being enabled, but configures no interface; add its files before you reboot`)
  for (const { unit, isReversible } of calls.filter(isTurningOff))
    if (!isReversible && wasEnabled(unit))
      warnings.push(`a rollback would leave ${unit} turned off; to avoid that, write "{ unit: ${unit}, do: disable }"`)
  return warnings
}
