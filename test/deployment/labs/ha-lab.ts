/** Gives simulated hosts HA, and breaks it. The test double is scripts/lib/simulator/bin/ha-manager.sh. */
import { copyFileSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { LabRendering } from '../../../scripts/lib/bundle/rendering.ts'
import { simulatedProgramsFolder } from '../../../scripts/lib/simulator/lab.ts'
import type { Clock } from '../../../scripts/lib/clock.ts'

export type SimulatedHaState = 'armed' | 'disarming' | 'disarmed'
export type HaDefect =
  /** ha-manager fails and changes nothing, as it does without quorum. */
  | 'arm-fails'
  | 'disarm-fails'
  /** The command is accepted but never takes effect. */
  | 'never-disarms'
  | 'no-quorum'

export interface SimulatedHa {
  readonly state: SimulatedHaState
  set(state: SimulatedHaState): void
  /**
   * The commands "disarm-ha freeze" and "arm-ha" in the order received. Also has "no note on n1" if HA was disarmed
   * before n1 had recorded that.
   */
  receivedCommands(): readonly string[]
  defect(which: HaDefect, on: boolean): void
  /** Sets the version of pve-ha-manager. Null means unknown. */
  version(text: string | null): void
}

/** `shared` has the hosts' programs in "bin". `nodes` are the names of the nodes' folders. */
export function simulateHa(shared: string, nodes: readonly string[]): SimulatedHa {
  const at = (name: string) => join(shared, 'ha', name)
  mkdirSync(at(''), { recursive: true })
  writeFileSync(at('nodes'), `${nodes.join(' ')}\n`)
  writeFileSync(at('commands'), '')
  copyFileSync(join(simulatedProgramsFolder, 'ha-manager.sh'), join(shared, 'bin/ha-manager'))
  const printVersion = `#!/bin/sh\n[ "$*" = '-W -f \${Version} pve-ha-manager' ] && cat '${at('version')}'\n`
  writeFileSync(join(shared, 'bin/dpkg-query'), printVersion, { mode: 0o755 })
  const ha: SimulatedHa = {
    get state() {
      return readFileSync(at('state'), 'utf8').trim() as SimulatedHaState
    },
    set: (state) => writeFileSync(at('state'), `${state}\n`),
    receivedCommands: () => readFileSync(at('commands'), 'utf8').split('\n').slice(0, -1),
    defect(which, on) {
      if (on) writeFileSync(at(which), '')
      else rmSync(at(which), { force: true })
    },
    version(text) {
      if (text === null) rmSync(at('version'), { force: true })
      else writeFileSync(at('version'), text)
    },
  }
  ha.set('armed')
  ha.version('5.1.3')
  return ha
}

/**
 * Makes the master write its status to `pve` every ten seconds of the returned clock, as the real one does. It needs two of
 * those cycles to disarm HA.
 */
export function publishHaStatus(ha: SimulatedHa, pve: string, clock: Clock): Clock {
  let [nextCycle, previous] = [0, ha.state]
  const runCycle = () => {
    if (clock.now() < nextCycle) return
    if (previous === 'disarming' && ha.state === 'disarming') ha.set('disarmed')
    ;[nextCycle, previous] = [clock.now() + 10_000, ha.state]
    writeManagerStatus()
  }
  const writeManagerStatus = () => {
    const disarm = previous === 'armed' ? {} : { disarm: { mode: 'freeze', state: previous } }
    const status = { master_node: 'pve1', ...disarm, service_status: {}, timestamp: haTimestamp }
    writeFileSync(join(pve, 'ha/manager_status'), JSON.stringify(status))
  }

  mkdirSync(join(pve, 'ha'), { recursive: true })
  runCycle()
  return { ...clock, sleep: (ms) => clock.sleep(ms).then(runCycle) }
}

/** What `date +%s` must print for that status to be fresh. */
export const haTimestamp = 1_700_000_000

/** Turns the small lab's pool into a quorum, which each step interrupts for up to `maxSeconds`. */
export function withQuorumGroups(rendering: LabRendering, maxSeconds: number): LabRendering {
  const bundles = Object.values(rendering.hosts).map((bundle) => ({
    ...bundle,
    groups: bundle.groups.map((group) => ({ ...group, kind: 'quorum' as const })),
    parts: bundle.parts.map((part) => ({
      ...part,
      files: part.files.map((file) => ({ ...file, onChange: { ...file.onChange, maxSeconds } })),
    })),
  }))
  return { ...rendering, hosts: Object.fromEntries(bundles.map((bundle) => [bundle.host, bundle])) }
}
