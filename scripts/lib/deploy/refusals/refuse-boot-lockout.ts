/** Refuses a change that disables or masks the last unit that provides SSH or the network. */
import { accessProvidedByUnit, accessProviderUnits } from '../../../../renderers/shared/boot/essential-units.ts'
import { listSystemctlCalls, type SystemctlCall } from '../../../../renderers/shared/boot/systemctl-calls.ts'
import { refused } from '../../failure.ts'
import { groupByKey, unique } from '../../../../renderers/shared/collections.ts'
import type { StepChangesOnHost } from '../../rollout/rollout.ts'
import { runBatchedHostCommands } from '../../hosts/probe.ts'
import type { Session } from '../../hosts/session.ts'
import { mapConcurrently } from '../../map-concurrently.ts'
import type { RolloutState } from '../../engine/step/rollout-state.ts'
import { reportDeploymentWarningsOnce } from '../../engine/report-warnings.ts'
import type { DeploymentRun } from '../../engine/run.ts'
import script from './access-units.sh'

interface ProviderState {
  readonly unit: string
  readonly isEnabled: boolean
  readonly isMasked: boolean
  readonly isActive: boolean
  /** False for a network manager whose files name no interface. */
  readonly isConfigured: boolean
}

/**
 * Throws a FailureError (exit 4) before the first step, because the step itself would succeed: the unit keeps running
 * until the next boot. Only hosts on which such a unit is turned off are queried.
 */
export async function refuseLockoutAtNextBoot(
  run: Pick<DeploymentRun, 'progress' | 'report' | 'session'>,
  { rollout, facts }: RolloutState,
): Promise<void> {
  const writes = rollout.waves.flat().flatMap((step) => step.writes)
  const candidates = [...groupByKey(writes, ({ host }) => host)]
    .map(([host, all]) => ({ host, all, calls: all.flatMap(listProviderCalls) }))
    .filter(({ calls }) => calls.some(isTurningOff))
  const results = await mapConcurrently(candidates, async ({ host, all, calls }) => {
    // A guest that does not exist yet cannot be asked, and stays accessible from its node.
    const before = facts.get(host)?.isUncreated === true ? [] : await queryProviders(run.session, host, calls)
    const after = before.map((state) => predictState(state, calls, all))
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
  reportDeploymentWarningsOnce(
    run,
    results.flatMap(({ host, warnings }) => warnings.map((warning) => `${host}: ${warning}`)),
  )
}

function isTurningOff({ verb }: SystemctlCall): boolean {
  return verb === 'disable' || verb === 'mask'
}

function listProviderCalls({ acts }: StepChangesOnHost): readonly SystemctlCall[] {
  return listSystemctlCalls(acts).filter(({ unit }) => accessProvidedByUnit(unit) !== null)
}

/** If systemd does not answer, the units that the change turns off count as the only enabled ones. */
async function queryProviders(
  session: Session,
  host: string,
  calls: readonly SystemctlCall[],
): Promise<readonly ProviderState[]> {
  const units = Object.values(accessProviderUnits).flat()
  const [result] = await runBatchedHostCommands(host, session, [['sh', '-c', script.text, 'sh', ...units]])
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

function predictState(
  state: ProviderState,
  calls: readonly SystemctlCall[],
  writes: readonly StepChangesOnHost[],
): ProviderState {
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
  return (
    isEnabled &&
    !isMasked &&
    !(unit === 'ssh.socket' && all.some((other) => other.unit === 'ssh.service' && other.isMasked))
  )
}

function describeLosses(before: readonly ProviderState[], after: readonly ProviderState[]): readonly string[] {
  const pairs = before.map((old, index) => ({ old, next: after[index] as ProviderState }))
  return [...groupByKey(pairs, ({ old }) => accessProvidedByUnit(old.unit) ?? '')].flatMap(([provided, units]) => {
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

function listWarnings(
  before: readonly ProviderState[],
  after: readonly ProviderState[],
  calls: readonly SystemctlCall[],
): readonly string[] {
  const wasEnabled = (name: string) => before.some(({ unit, isEnabled }) => unit === name && isEnabled)
  return [
    ...after
      .filter(({ unit, isEnabled, isConfigured }) => isEnabled && !isConfigured && !wasEnabled(unit))
      .map(({ unit }) => `${unit} is being enabled, but configures no interface; add its files before you reboot`),
    ...calls
      .filter((call) => isTurningOff(call) && !call.isReversible && wasEnabled(call.unit))
      .map(
        ({ unit }) =>
          `a rollback would leave ${unit} turned off; to avoid that, write "{ unit: ${unit}, do: disable }"`,
      ),
  ]
}
