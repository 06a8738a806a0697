/**
 * Sets, changes and removes every possible lab setting, each in its own commit. check and plan must accept the commit
 * or suggest an alternative that they accept.
 */
import { isDeepStrictEqual } from 'node:util'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { planEdit } from '../review/everyday-lab.ts'
import { buildSettingCase, listSettingCommits, locateAllSettings, type SettingCase } from './setting-cases.ts'
import { planCommitJourney } from './journey.ts'
import { renderLabValues, requireValidLabState, checkLabValues } from './state.ts'

/** Settings that affect no host. They are for readers, for quorate failures, keep and upkeep, and for rehearsals. */
const quiet = [
  /^lab\.(title|format|acceptWarnings.*|keep.*|upkeep.*)$/,
  /^(lab|nodes|guests)\.timeoutFactor$/,
  /^(networks|custom)\.NAME\.title$/,
  /^nodes\.(title|memory|addresses\.NAME\.line.*)$/,
  /^guests\.(title|memory|work|addresses\.NAME\.gateway)$/,
  /^requirements\./,
  /^etcd\.clients$/,
  /^proxmox\.ha\.resources\.NAME\.storage$/,
]

/** Every lab requires these settings. */
const always = ['lab.name', 'lab.platform', 'lab.management', 'lab.management.network']

const all = locateAllSettings().map(buildSettingCase)

test('every optional setting can be removed, alone or with its related settings', () => {
  assert.equal(
    all.filter(({ without }) => without === null).map(({ key }) => key),
    always,
  )
})

test("every setting can be set, changed and removed, directly or by following the refusal's advice", () => {
  const wrong: string[] = []
  const count = { commits: 0, refused: 0, byHand: 0 }
  for (const course of all) {
    for (const [what, from, to] of listSettingCommits(course)) {
      const state = checkLabValues(to)
      if (state.kind === 'broken') {
        wrong.push(`${course.key} ${what}: ${state.mistakes.join(' | ')}`)
        continue
      }
      try {
        const { legs, refused } = planCommitJourney(from, to)
        count.commits += 1
        count.refused += refused
        count.byHand += legs.filter(({ byHand }) => byHand !== null).length
      } catch (error) {
        wrong.push(`${course.key} ${what}: ${error instanceof Error ? error.message : String(error)}`)
      }
    }
  }
  process.stdout.write(
    `${all.length} settings in ${count.commits} commits; ${count.refused} refusals, each with a way that was taken, ${count.byHand} of them by hand\n`,
  )
  assert.is(wrong.join('\n'), '')
})

test('every setting changes the rendering, except for those listed as affecting no host', () => {
  // The list of flows and the timeout factors are for the deployer. No host gets them.
  const forHosts = (files: Parameters<typeof renderLabValues>[0]) => ({
    ...renderLabValues(files),
    traffic: null,
    timeoutFactors: null,
  })
  const changesRendering = ({ set, changed, without }: SettingCase) =>
    [changed, without].some((other) => other !== null && !isDeepStrictEqual(forHosts(other), forHosts(set)))
  const isQuiet = ({ key }: SettingCase) => quiet.some((pattern) => pattern.test(key))
  const surprising = all.filter((course) => changesRendering(course) === isQuiet(course)).map(({ key }) => key)
  assert.equal(
    surprising,
    [],
    'choose values in test/settings/*.yaml that change the rendering, or add the key to the list "quiet"',
  )
})

/**
 * These settings only describe the lab, for readers, for rehearsals, and for "quorate failures", "keep" and "shutdown".
 * Requirements are checked, but change no host. "after" only orders other changes.
 */
// prettier-ignore
const documentation = [
  'lab.format', 'lab.title', 'lab.acceptWarnings', 'lab.acceptWarnings.rule', 'lab.acceptWarnings.subject', 'lab.acceptWarnings.reason',
  'lab.keep', 'lab.keep.hours', 'lab.keep.copies', 'networks.NAME.title', 'nodes.title', 'nodes.memory',
  'nodes.addresses.NAME.line', 'nodes.addresses.NAME.line.latency', 'nodes.addresses.NAME.line.loss', 'guests.title', 'guests.work', 'guests.memory',
  'guests.tags', 'guests.after', 'corosync.device.ssh', 'corosync.device.ssh.user', 'corosync.device.ssh.port', 'custom.NAME.title', 'power.switchOn', 'proxmox.storage.NAME.existing', 'proxmox.ha.resources', 'proxmox.ha.resources.NAME.storage',
]

test('changing any setting gives a step, an effect or a warning, except for documentation settings', () => {
  const isSilent = ({ set, changed, without }: SettingCase) => {
    const other = [changed, without].find((files) => files !== null && !isDeepStrictEqual(files, set)) ?? null
    if (other === null) return false
    const { result, effects } = planEdit(set, other)
    const isWarned = requireValidLabState(other).warnings.some(
      (warning) => !requireValidLabState(set).warnings.includes(warning),
    )
    if (result.kind === 'refused' || effects.length > 0 || isWarned) return false
    return result.rollout.waves.length === 0 && result.rollout.byHand === undefined
  }
  const silent = all
    .filter((course) => !course.key.startsWith('requirements.') && isSilent(course))
    .map(({ key }) => key)
  assert.equal(silent, documentation)
})

test.run()
