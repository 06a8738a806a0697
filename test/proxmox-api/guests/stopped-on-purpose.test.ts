/** Which guests count as stopped on purpose, for replies of their node that the test supplies. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../../renderers/index.ts'
import { computeShortDigest } from '../../../scripts/lib/hosts/client/guest-files.ts'
import { listPendingChanges } from '../../../scripts/lib/proxmox/guests/pending-changes.ts'
import { findStoppedGuests } from '../../../scripts/lib/proxmox/guests/stopped-guests.ts'
import { refuseLockstepWithoutStoppedGuests } from '../../../scripts/lib/engine/stopped-guests.ts'
import { refuseIfPreflightCheckFails } from '../../../scripts/lib/deploy/preflight.ts'
import { leaveOutHosts } from '../../../scripts/lib/engine/left-out.ts'
import type { RunProgress } from '../../../scripts/lib/engine/run.ts'
import { UnusableHostError } from '../../../scripts/lib/ssh/remote.ts'
import type { HostFacts } from '../../../scripts/lib/hosts/state/facts.ts'
import { summarizeGuestFiles } from '../../../scripts/lib/hosts/state/guest-files.ts'
import { inspectLabHosts, type LabInspection } from '../../../scripts/lib/hosts/state/survey.ts'
import type { Rollout } from '../../../scripts/lib/rollout/rollout.ts'
import { guestLabYaml, renderGuestLab } from '../../deployment/labs/guest-lab.ts'
import { askReply, createScriptedHosts } from '../../deployment/scripted-hosts.ts'

interface NodeReplies {
  readonly guest?: object
  /** The output of "pct status", or null if it fails. */
  readonly status?: string | null
  /** Below /etc/pve. */
  readonly files?: Readonly<Record<string, string>>
  readonly facts?: Partial<HostFacts>
}

const lab = renderGuestLab()

function createNode({ guest, status = 'stopped', files = {}, facts }: NodeReplies) {
  const { session, verbs } = createScriptedHosts(
    {
      ask({ input }) {
        const command = input.flat().join(' ')
        if (command.includes('/cluster/resources'))
          return askReply({ stdout: JSON.stringify([{ vmid: 110, type: 'lxc', node: 'pve1', ...guest }]) })
        if (command.includes('pct status'))
          return askReply(status === null ? { exit: 2, stderr: 'no lxc' } : { stdout: `status: ${status}\n` })
        const texts = Object.entries(files).map(([path, text]) => `\n==> ${path}\n${text}`)
        return askReply({ stdout: texts.join('') })
      },
    },
    ['pve1', 'pve2'],
  )
  const node = {
    host: 'pve1',
    manifest: null,
    pve: { isMounted: true, nodes: ['pve1', 'pve2'] },
    ...facts,
  } as HostFacts
  const inspection: LabInspection = {
    facts: new Map([['pve1', node]]),
    unreachable: new Map([['wiki', 'no answer']]),
    reachableErrors: new Map(),
  }
  return { session, verbs, inspection }
}

const ha = (lines: string) => ({ 'ha/resources.cfg': `vm: 1100\n\nct: 110\n${lines}` })
const creation = (recordedState: string) =>
  ({ guests: [{ vmid: 110, recordedState }] }) as unknown as Partial<HostFacts>

const passedOver: Readonly<Record<string, NodeReplies>> = {
  "the cluster's list is ten seconds old": { guest: { status: 'running' } },
  'HA keeps it stopped': { guest: { hastate: 'request_stop' }, files: ha('\tstate stopped\n') },
  'HA ignores it': { files: ha('\tstate ignored\n') },
  'quorate has created and started it': { facts: creation('made') },
}

for (const [title, replies] of Object.entries(passedOver))
  test(`a stopped guest is passed over if ${title}`, async () => {
    const { session, inspection } = createNode(replies)
    const { stopped, unreachable } = await findStoppedGuests(session, lab, inspection)
    assert.equal([[...stopped], unreachable.size], [[['wiki', { node: 'pve1', vmid: 110, tool: 'pct' }]], 0])
  })

const refused: readonly (readonly [title: string, NodeReplies, why: string, remedy: string])[] = [
  ['it runs', { guest: { status: 'stopped' }, status: 'running' }, 'is running on pve1', '"pct shutdown 110" on pve1'],
  ['it is locked', { guest: { lock: 'migrate' } }, 'locked (migrate)', '"pct unlock 110" on pve1'],
  ['it is hibernated', { guest: { lock: 'suspended' } }, 'locked (suspended)', 'resume wiki'],
  ['HA is about to start it', { guest: { hastate: 'stopped' }, files: ha('') }, 'HA wants', 'ct:110 --state stopped'],
  ['HA gave up', { guest: { hastate: 'error' }, files: ha('\tstate started\n') }, 'HA wants', '--state disabled'],
  ['its node does not answer', { guest: { node: 'pve2', status: 'stopped' } }, 'is on pve2', 'check that pve2'],
  ['its node cannot tell', { status: null }, 'pve1 cannot tell', 'fix the error that pve1 reports'],
  ['a failed run has stopped it', { facts: creation('stopped') }, 'creation of wiki', 'deploy --apply'],
]

for (const [title, replies, why, remedy] of refused)
  test(`a guest stays unreachable if ${title}`, async () => {
    const { session, inspection } = createNode(replies)
    const { stopped, unreachable, remedies } = await findStoppedGuests(session, lab, inspection)
    assert.is(stopped.size, 0)
    assert.match(unreachable.get('wiki') ?? '', why)
    assert.match(remedies?.get('wiki') ?? '', remedy)
  })

test('no node is asked if every guest answers', async () => {
  const { session, verbs, inspection } = createNode({})
  const found = await findStoppedGuests(session, lab, { ...inspection, unreachable: new Map() })
  await listPendingChanges(session, { target: lab, renderers }, found)
  assert.equal(verbs, [])
})

test('a guest is found in a lab without services/proxmox.yaml', async () => {
  const { session, inspection } = createNode({})
  const guest = 'type: lxc\nvmid: 110\nnode: pve1\naddresses: { public: 192.0.2.110 }\n'
  const plain = renderGuestLab({ 'services/proxmox.yaml': null, 'guests/wiki.yaml': guest })
  assert.ok((await findStoppedGuests(session, plain, inspection)).stopped.has('wiki'))
})

test('a host behind a stopped jump host stays unreachable, with the advice to start that guest', async () => {
  const { session, inspection } = createNode({})
  const what = 'the jump host failed: gate is unreachable at 192.0.2.110: no route'
  const error = new UnusableHostError({ code: 'ssh-jump-failed', what, where: '', now: '', next: '' }, 4)
  const { unreachable, remedies } = await findStoppedGuests(session, lab, {
    ...inspection,
    unreachable: new Map([...inspection.unreachable, ['pve2', what]]),
    reachableErrors: new Map([['pve2', error]]),
  })
  assert.equal([[...unreachable.keys()], remedies?.get('pve2')], [['pve2'], 'start wiki ("pct start 110" on pve1)'])
})

/** The node has recorded the files that wiki has in `deployed`. */
function createNodeWithRecord(deployed: typeof lab) {
  const files = summarizeGuestFiles(deployed.hosts['wiki'], null, renderers)
  const digest = computeShortDigest(files)
  return createNode({
    files: { 'quorate/files/110': `${digest}\n${JSON.stringify(files)}\n` },
    facts: { guestFiles: [{ vmid: 110, digest }] },
  })
}

async function describePending(before: Readonly<Record<string, string>>, after: Readonly<Record<string, string>>) {
  const [{ session, inspection }, target] = [createNodeWithRecord(renderGuestLab(before)), renderGuestLab(after)]
  return await listPendingChanges(session, { target, renderers }, await findStoppedGuests(session, target, inspection))
}

const listRevocations = async (path: string, before: string, after: string) =>
  (await describePending({ [path]: before }, { [path]: after })).get('wiki')?.status.pendingRevocations

test('removed SSH keys and users are pointed out, and added ones are not', async () => {
  const key = (name: string) => `ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAI${'A'.repeat(42)}${name[0]} ${name}`
  const sshd = (users: string, ...names: string[]) =>
    `hosts: [wiki]\nusers: [${users}]\nkeys: { root: [${names.map(key).join(', ')}] }\n`
  const [one, two] = [sshd('root', 'anna'), sshd('root, carl', 'anna', 'bert')]
  assert.equal(await listRevocations('services/sshd.yaml', two, one), [
    'carl can still log in over SSH',
    'root can still log in with the key bert',
  ])
  assert.equal(await listRevocations('services/sshd.yaml', one, two), [])
})

test("the directory's removed readers and replaced passwords are pointed out", async () => {
  const slapd = (readers: string, host = 'wiki') =>
    `hosts: [${host}]\nnetwork: public\nbase: dc=lab\nreaders: { ${readers} }\n`
  const both = slapd('mail: mail.password, shop: shop.password')
  assert.equal(await listRevocations('services/slapd.yaml', both, slapd('shop: shop.next')), [
    'mail can still read the directory',
    'shop can still read the directory with the password shop.password',
  ])
  assert.equal(
    await listRevocations('services/slapd.yaml', slapd('mail: mail.password'), slapd('mail: mail.password', 'pve1')),
    ['the people in the directory can still log in', 'mail can still read the directory'],
  )
})

test('closed firewall openings are pointed out, and widened ones are not', async () => {
  const firewall = (from: string, ports: string) =>
    `hosts: [wiki]\nflows: { web: { from: [${from}], to: [wiki], tcp: [${ports}] } }\n`
  const [narrow, wide] = [firewall('198.51.100.1', '443'), firewall('198.51.100.1, 198.51.100.2', '80, 443')]
  assert.equal(await listRevocations('services/firewall.yaml', wide, narrow), [
    'tcp 80 (web) is still open for 198.51.100.1, 198.51.100.2',
    'tcp 443 (web) is still open for 198.51.100.2',
  ])
  assert.equal(await listRevocations('services/firewall.yaml', narrow, wide), [])
})

test('a change that all hosts of a service must get together is refused while one of them is stopped', async () => {
  const sysctl = (value: number) => ({ 'services/sysctl.yaml': `values: { all: { net.ipv4.ip_forward: ${value} } }\n` })
  const progress = {} as RunProgress
  for (const [name, guest] of await describePending(sysctl(0), sysctl(1)))
    leaveOutHosts(progress, [name], { kind: 'stopped', guest })
  const refuse = (step: object) => () =>
    refuseLockstepWithoutStoppedGuests({ progress }, { waves: [[step]] } as unknown as Rollout)
  const context = { run: { progress }, state: { rollout: { waves: [[{ service: 'sysctl', lockstep: {} }]] } } }
  const error = await refuseIfPreflightCheckFails('rollout', context as never).catch((thrown: unknown) => thrown)
  assert.match(String(error), 'sysctl must change on all its hosts together, but wiki is stopped')
  assert.not.throws(refuse({ service: 'sysctl' }))
  assert.not.throws(refuse({ service: 'tinc', lockstep: {} }))
})

test('a guest that has missed a change of the SSH port is tried at its old port', async () => {
  const { session, inspection } = createNodeWithRecord(lab)
  const target = renderGuestLab({ 'lab.yaml': guestLabYaml.replace('public', 'public, port: 2222') })
  let port = 2222
  const withOldPort = { ...session, reconnect: (_: string, first = [{ port: 0 }]) => void (port = first[0]!.port) }
  const answered = { ...inspection, facts: new Map([['wiki', { host: 'wiki', manifest: null } as HostFacts]]) }
  const inspect = () => Promise.resolve(port === 22 ? answered : inspection)
  const { facts, unreachable } = await inspectLabHosts(withOldPort as typeof session, target, ['pve1', 'wiki'], inspect)
  assert.equal([[...facts.keys()], unreachable.size], [['pve1', 'wiki'], 0])
})

test.run()
