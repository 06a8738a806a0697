/** `shutdown` and `startup` on simulated hosts, with a test double for the program on the nodes. */
import { mkdirSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import type { NodePowerPlan } from '../../../scripts/lib/procedures/power/node-program.ts'
import { judgeShutdown } from '../../../scripts/lib/procedures/power/follow-nodes.ts'
import { runShutdownCommand } from '../../../scripts/commands/shutdown.ts'
import { runStartupCommand } from '../../../scripts/commands/startup.ts'
import { runStatusCommand } from '../../../scripts/commands/status.ts'
import { runUpkeepCommand } from '../../../scripts/commands/upkeep.ts'
import { assertContract } from '../../contracts/contract.ts'
import { assertRefused } from '../../tools/assert-refused.ts'
import { useAndClose } from '../../tools/closing.ts'
import { recordingTerminal } from '../../tools/recording-terminal.ts'
import { buildGitLabFiles, plainDeployOptions, startGitLab, type GitLab } from '../../deployment/labs/git-lab.ts'
import { maintenanceRecord } from '../maintenance/record.ts'
import { overtake } from '../../deployment/overtake.ts'
import { runCheckedPowerCommand } from '../reports/power.ts'
import double from './program-double.sh'

const nodes = ['n1', 'n2', 'n3']
const banner = 'banner: { title: A banner, hosts: [nodes], layer: monitoring, files: [/etc/motd.d/banner] }\n'
const withoutPower = buildGitLabFiles(nodes, banner, { 'nodes/etc/motd.d/banner': 'hello\n' })
const withPower = (switchOn = 'nodes: The button, n2: IPMI') => ({
  ...withoutPower,
  'services/power.yaml': `switchOn: { ${switchOn} }\n`,
})
const idle: NodePowerPlan = {
  phase: null,
  error: '',
  pending: [],
  isRunning: false,
  isOnBattery: false,
  hasQuorum: true,
  problems: {},
  guests: [],
  onlinePeers: [],
  silentPeers: [],
  hasHaGuests: true,
  canDisarm: true,
  disarmMode: null,
  isDisarmedByQuorate: false,
  hasOsds: false,
  cephChecks: [],
  tasks: [],
}
const guest = (vmid: number, name: string, stage: number) => ({
  vmid,
  name,
  stage,
  timeoutSeconds: 60,
  isRunning: true,
})

function report({ hosts }: GitLab, node: string, values: Partial<NodePowerPlan>, file = 'report'): void {
  writeFileSync(join(hosts.folder(node), `power-${file}.json`), JSON.stringify({ format: 1, ...idle, ...values }))
}

function withLab(use: (lab: GitLab) => Promise<void>): Promise<void> {
  return useAndClose(startGitLab(withPower()), async (lab) => {
    await lab.commit(withPower())
    const path = join(lab.hosts.folder('n1'), '../.lab/bin/python3')
    rmSync(path)
    writeFileSync(path, double.text, { mode: 0o755 })
    for (const node of nodes) {
      report(lab, node, {})
      report(lab, node, { phase: 'joined', isRunning: true }, 'shutdown')
      report(lab, node, {}, 'startup')
    }
    await use(lab)
  })
}

/** Once every node has joined, they all end in `ending`. */
async function shutDown(
  lab: GitLab,
  options: object = {},
  ending: Partial<NodePowerPlan> = { phase: 'off', isRunning: true },
) {
  const onNote = (text: string) => {
    const [, node = '', activity] = /^\S+ +(n\d) +(waiting|powering)/.exec(text) ?? []
    if (activity === 'waiting') report(lab, node, ending)
    if (activity === 'powering') void lab.hosts.node(node).kill()
  }
  const given = { ...plainDeployOptions, lab: lab.lab, apply: true, confirm: 'small', ...options }
  return await runCheckedPowerCommand(
    lab,
    given,
    (terminal) => runShutdownCommand({ ...given, json: true }, terminal, lab.reach),
    onNote,
  )
}

async function startUp(lab: GitLab, options: object = {}) {
  const given = { ...plainDeployOptions, lab: lab.lab, apply: true, ...options }
  return await runCheckedPowerCommand(lab, given, (terminal) =>
    runStartupCommand({ ...given, json: true }, terminal, lab.reach),
  )
}

const listRequests = (lab: GitLab) => nodes.map((node) => lab.read(node, 'power-requests')?.trim() ?? '')

test('a mistake that the lab could accept stops neither status nor a shutdown', () =>
  withLab(async (lab) => {
    const conflict = '<<<<<<< HEAD\nhello\n=======\nhi\n>>>>>>> other\n'
    await lab.commit({ ...withPower(), 'files/nodes/etc/motd.d/banner': conflict })
    assert.match(await shutDown(lab, { apply: false }), 'n1: The button')
    const options = { ...plainDeployOptions, lab: lab.lab, host: [] }
    assert.is(await runStatusCommand(options, recordingTerminal().terminal, lab.reach), 0)
  }))

test('the shutdown dry run shows the order and how to power on, and a refused shutdown sends no request', () =>
  withLab(async (lab) => {
    report(lab, 'n1', { guests: [guest(100, 'nas', 0)] })
    report(lab, 'n2', { guests: [guest(110, 'wiki', 1)], tasks: ['vzdump 110'] })
    assert.match(
      await shutDown(lab, { apply: false }),
      /vzdump 110 on n2\n.*disarm HA\n.*shut down wiki.*\n.*shut down nas[^]*n1: The button\n {2}n2: IPMI[^]*takes about 90 s, plus the running tasks on n2\./,
    )
    assertContract('power', JSON.parse(await shutDown(lab, { apply: false, json: true })))
    await assertRefused(() => shutDown(lab, { confirm: 'other' }), 'usage', [], 2)
    for (const [values, code, text] of [
      [{ isOnBattery: true }, 'on-battery', 'n1'],
      [{ hasQuorum: false }, 'cluster-not-quorate', 'n1'],
      [{ disarmMode: 'freeze' }, 'power-blocked', 'freeze'],
      [{ onlinePeers: ['n9'] }, 'power-blocked', 'n9 is online'],
      [{ silentPeers: ['n2'] }, 'power-blocked', 'cannot ping n2'],
      [{ phase: 'starting', isRunning: true }, 'power-blocked', 'startup is still running'],
    ] as const) {
      report(lab, 'n1', values)
      await assertRefused(() => shutDown(lab), code, [text])
    }
    rmSync(join(lab.hosts.folder('n1'), 'power-report.json'))
    await assertRefused(() => shutDown(lab), 'power-not-deployed', ['n1'])
    report(lab, 'n1', {})
    await lab.commit(withPower('n1: IPMI, n2: IPMI'))
    await assertRefused(() => shutDown(lab), 'power-blocked', ['how to switch on n3'])
    await lab.commit(withoutPower)
    await assertRefused(() => shutDown(lab), 'power-not-deployed')
    assert.equal(listRequests(lab), ['', '', ''])
  }))

test('repeating an interrupted shutdown sends the request only to the remaining nodes', () =>
  withLab(async (lab) => {
    for (const node of nodes) writeFileSync(join(lab.hosts.folder(node), 'power-fails-once'), '')
    for (const _ of nodes) await assertRefused(() => shutDown(lab), 'command-failed')
    assert.match(await shutDown(lab), /n3 +has stopped its guests, and no longer answers/)
    assert.equal(listRequests(lab), Array(3).fill('request-shutdown n1 n2 n3'))
  }))

test('a node that is off needs --without, and startup undoes a shutdown that stopped halfway', () =>
  withLab(async (lab) => {
    await lab.hosts.node('n3').kill()
    await assertRefused(() => shutDown(lab), 'host-unreachable', ['n3'])
    const failed = { phase: 'failed', error: 'db (120) could not be shut down on n2' }
    await assertRefused(() => shutDown(lab, { without: ['n3'] }, failed), 'shutdown-unfinished', [failed.error])
    report(lab, 'n1', { problems: { 'node n3': 'without n3' } }, 'startup')
    report(lab, 'n2', { problems: { 'guest 120': 'db did not start' } }, 'startup')
    await assertRefused(() => startUp(lab, { without: ['n3'] }), 'startup-unfinished', ['on n2'])
    report(lab, 'n2', {}, 'startup')
    assertContract('power', JSON.parse(await startUp(lab, { without: ['n3'], json: true })))
    assert.match(listRequests(lab)[1]!, /^request-shutdown n1 n2(?:\nrequest-startup n3){2}$/)
    report(lab, 'n1', { phase: 'idle', isRunning: true })
    await assertRefused(() => startUp(lab, { without: ['n3'] }), 'power-blocked', ['n1 is shutting down'])
    report(lab, 'n1', {})
    assert.is(await startUp(lab, { without: ['n3'] }), 'nothing to do\n')
  }))

test('during a shutdown, deploy and upkeep refuse, and status says why', () =>
  useAndClose(startGitLab(withoutPower), async (lab) => {
    await lab.commit(withoutPower)
    mkdirSync(join(lab.hosts.folder('n2'), 'run/quorate-power'))
    writeFileSync(join(lab.hosts.folder('n2'), 'run/quorate-power/shutdown'), '')
    const { exit, out, note } = await lab.deploy()
    assert.is(exit, 4)
    assert.match(out + note, 'quorate startup --apply')
    assert.is(lab.read('n1', 'etc/motd.d/banner'), null)
    const { printed, terminal } = recordingTerminal()
    const options = { ...plainDeployOptions, lab: lab.lab, host: [], apply: true }
    await assertRefused(() => runUpkeepCommand(options as never, terminal, lab.reach), 'shutdown-unfinished')
    await runStatusCommand(options, terminal, lab.reach)
    assert.match(printed.out.replaceAll(/\s+/g, ' '), 'a shutdown of the lab is running or has stopped halfway')
  }))

test('losing contact early in a shutdown is a failure, unless the shutdown is known to cut the route', () => {
  const followed = [{ node: 'n1', progress: { ...idle, phase: 'ha-released', isRunning: true }, isReachable: false }]
  assert.is(judgeShutdown(followed, false).failure?.code, 'host-unreachable')
  assert.equal(judgeShutdown(followed, true), {
    nodes: [{ node: 'n1', state: 'continuing', notes: [] }],
    failure: null,
  })
})

test('a shutdown asks the nodes again once it holds the lease', () =>
  withLab(async (lab) => {
    const reach = overtake(lab.reach, () => report(lab, 'n2', { phase: 'starting', isRunning: true }))
    await assertRefused(() => shutDown({ ...lab, reach }), 'power-blocked', ['startup is still running on n2'])
    assert.equal(listRequests(lab), ['', '', ''])
  }))

test('startup starts no guest on a node in maintenance, but finishes the other nodes', () =>
  withLab(async (lab) => {
    const state = join(lab.hosts.folder('n2'), 'var/lib/quorate')
    mkdirSync(state, { recursive: true })
    writeFileSync(join(state, 'maintenance'), JSON.stringify({ ...maintenanceRecord, node: 'n2' }))
    report(lab, 'n2', { problems: { 'guest 120': 'db did not start' } })
    await assertRefused(() => startUp(lab), 'node-in-maintenance', ['n2'])
    report(lab, 'n3', { phase: 'failed' })
    await assertRefused(() => startUp(lab), 'startup-unfinished', ['on n2'])
    assert.equal(listRequests(lab), ['', '', 'request-startup'])
  }))

test('a refusal for a node without a report says that the node is in maintenance', () =>
  withLab(async (lab) => {
    for (const node of nodes) {
      const folder = join(lab.hosts.folder(node), 'var/lib/quorate')
      mkdirSync(folder, { recursive: true })
      writeFileSync(join(folder, 'maintenance'), JSON.stringify({ ...maintenanceRecord, node: 'n2' }))
    }
    rmSync(join(lab.hosts.folder('n2'), 'power-report.json'))
    const refuse = (command: typeof startUp) => command(lab, { apply: false }).catch(String)
    const messages = [await refuse(shutDown)]
    await lab.hosts.node('n2').kill()
    messages.push(await refuse(shutDown), await refuse(startUp))
    assert.equal(
      messages.map((text) => text.split('on any host; ')[1]),
      [
        'first run "quorate maintenance end n2 --apply" and then "quorate deploy --apply"',
        'n2 is in maintenance; if it is off, add --without n2',
        'n2 is in maintenance; if it is off, add --without n2',
      ],
    )
  }))

test.run()
