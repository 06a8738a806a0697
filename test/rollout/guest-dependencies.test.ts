/** A guest gets its DHCP reservation before its restart, and its settings before its files. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../renderers/index.ts'
import { filterValues, mapValues } from '../../renderers/shared/collections.ts'
import { listLabChangeEffects } from '../../scripts/lib/analysis/effects.ts'
import { listRenderedFileChanges } from '../../scripts/lib/bundle/compare.ts'
import type { LabRendering } from '../../scripts/lib/bundle/rendering.ts'
import { planRollout } from '../../scripts/lib/rollout/plan.ts'
import type { PlannerOptions } from '../../scripts/lib/rollout/planner-options.ts'
import { assertContract } from '../contracts/contract.ts'
import { parseValidLab } from '../definition/valid-lab.ts'
import { appFiles, dhcpFiles, formatDhcpGuest } from '../deployment/labs/dependent-guest-lab.ts'
import { formatContainer, guestLabFiles, guestLabYaml, renderGuestLab } from '../deployment/labs/guest-lab.ts'
import { labValuesToSources } from '../settings/lab-files.ts'

type Files = Readonly<Record<string, string | null>>

function plan(before: LabRendering, after: LabRendering, options: Partial<PlannerOptions> = {}) {
  const changes = listRenderedFileChanges(before, after)
  const result = planRollout(before, after, changes, renderers, { last: [], ...options })
  if (result.kind === 'refused')
    throw new Error(result.refusals.flatMap(({ why, waysOut }) => [why, ...waysOut]).join('; '))

  assertContract('rollout', { format: 1, kind: 'rollout', rollout: result.rollout })
  const { waves } = result.rollout
  const names = waves.map((wave) =>
    wave.map(({ part, restarts }) => (restarts ? `restart ${restarts.join()}` : part)).join(),
  )
  return { ...result, names, steps: waves.flat() }
}

const reserved = (end: number, ...more: Files[]) => renderGuestLab(dhcpFiles(end), ...more)
const wiki = (text: string) => ({ 'guests/wiki.yaml': text })
const container = (create: string) => wiki(formatContainer(110, 'pve1', create))
const withHost = (lab: LabRendering, host: string, { hosts }: LabRendering) => ({
  ...lab,
  hosts: { ...lab.hosts, [host]: hosts[host]! },
})
const withoutRecords = (lab: LabRendering) => ({
  ...lab,
  hosts: mapValues(lab.hosts, (bundle) => ({
    ...bundle,
    parts: bundle.parts.map(({ dhcpClient: _record, ...part }) => part),
  })),
})

test('a new reservation goes to the DHCP server, then restarts the guest, and then goes to other files', () => {
  const hosts = { 'services/hosts.yaml': 'network: public\nhosts: [wiki, pve1]\n' }
  const { names, steps, sequences } = plan(reserved(60, hosts), reserved(61, hosts))
  assert.equal(names.slice(0, 2), ['dnsmasq', 'restart wiki'])
  assert.equal([steps.length, sequences.length], [4, 1])
  assert.equal(steps[1]?.readdresses, [{ guest: 'wiki', gains: ['192.0.2.61'], loses: ['192.0.2.60'] }])
})

test('a new address together with a change of access is refused, and the two separate commits are not', () => {
  const lab = (end: number, line: string) => reserved(end, appFiles('/etc/app.conf', line, { layer: 'access' }))
  assert.throws(() => plan(lab(60, 'one'), lab(61, 'two')), /address of wiki in one commit and custom\.app in another/)
  assert.equal(plan(lab(60, 'one'), lab(61, 'one')).names, ['dnsmasq', 'restart wiki'])
  assert.equal(plan(lab(61, 'one'), lab(61, 'two')).names, ['custom.app'])
})

test("a new address together with a guest's first item has the same plan from the commit as from the hosts", () => {
  const before = renderGuestLab({ 'services/hosts.yaml': null })
  const moved = wiki(guestLabFiles['guests/wiki.yaml'].replace('2.110', '2.111'))
  const after = renderGuestLab(
    { 'services/hosts.yaml': null },
    moved,
    appFiles('/etc/app.conf', 'one', { layer: 'access' }),
  )
  const onHosts = { ...before, hosts: filterValues(before.hosts, ({ parts }) => parts.length > 0) }
  assert.equal(plan(onHosts, after).names, ['proxmox.guest.wiki', 'custom.app'])
  assert.equal(plan(before, after).rollout, plan(onHosts, after, { existingHosts: ['wiki'] }).rollout)
})

test('a VM, a new MAC address and a change from a static address each take one restart after the server', () => {
  const vm = (end: number) => wiki(formatDhcpGuest(110, end, "image: 'local:import/a.qcow2'").replace('lxc', 'vm'))
  const pairs = [
    [vm(60), vm(61)],
    [{}, wiki(formatDhcpGuest(110, 60).replace('BC:', 'BE:'))],
    [container(''), {}],
  ] as const
  for (const [old, next] of pairs)
    assert.equal(plan(reserved(60, old), reserved(60, next)).names, ['dnsmasq', 'restart wiki'])
})

test('in a renumbered network, the guest restarts once its node and its server have their addresses', () => {
  const lab = (net: string) =>
    reserved(60, {
      'networks.yaml': `${guestLabFiles['networks.yaml']}inner: { carrier: physical, subnets: [${net}.0/24], bridge: vmbr1 }\n`,
      'nodes/pve1.yaml': `id: 1\naddresses: { public: { port: eno1, address: 192.0.2.11 }, inner: { port: eno2, address: ${net}.11 } }\n`,
      'services/interfaces.yaml': 'hosts: [pve1]\n',
      'services/dnsmasq.yaml': `network: inner\nservers: { dns: { ranges: [${net}.200-${net}.220] } }\n`,
      'guests/dns.yaml': formatContainer(153, 'pve1').replace('public: 192.0.2', `inner: ${net}`),
      'guests/wiki.yaml': formatDhcpGuest(110, 60).replace('public', 'inner').replace('192.0.2', net),
    })
  const { names } = plan(lab('10.0.1'), lab('10.0.2'), { acceptOutage: ['dnsmasq'] })
  assert.equal(names, ['proxmox.guest.dns', 'dnsmasq', 'interfaces', 'restart wiki'])
})

test('"restart: false" keeps that guest running, and no other', () => {
  const lab = (end: number) => reserved(end, { 'guests/blog.yaml': formatDhcpGuest(111, end + 10, 'restart: false') })
  const { steps } = plan(lab(60), lab(61))
  assert.equal(
    steps.flatMap(({ restarts = [] }) => restarts),
    ['wiki'],
  )
  const blog = steps.find(({ renews }) => renews?.includes('blog'))
  assert.equal([blog?.writes[0]?.acts, blog?.readdresses], [[], undefined])
})

test('the members of a group restart one at a time, and not at all if the group cannot spare one', () => {
  const lab = (end: number, minimum: number) =>
    reserved(
      end,
      appFiles('/etc/app.conf', 'one', {
        hosts: ['wiki', 'blog'],
        minimum,
        probe: [{ title: 'it runs', run: ['true'] }],
      }),
      {
        'guests/blog.yaml': formatDhcpGuest(111, end + 10),
      },
    )
  assert.equal(plan(lab(60, 1), lab(61, 1)).names, ['dnsmasq', 'restart blog', 'restart wiki'])
  assert.throws(() => plan(lab(60, 1), lab(61, 1), { lost: ['blog'] }), /custom\.app/)
})

test('with the records of an older release, only a changed reservation restarts its guest', () => {
  assert.equal(plan(withoutRecords(reserved(60)), reserved(60)).names, [])
  assert.equal(plan(withoutRecords(reserved(60)), reserved(61)).names, ['dnsmasq', 'restart wiki'])

  const app = appFiles('/etc/app.conf', 'one')
  const killed = withoutRecords(withHost(reserved(60, app), 'pve2', reserved(61, app)))
  assert.equal(plan(killed, reserved(61, app)).names, ['restart wiki'])
})

test('after a run that changed only the server, both the next run and a revert restart the guest', () => {
  const killed = withHost(reserved(60), 'pve2', reserved(61))
  assert.equal(plan(killed, reserved(61)).names, ['restart wiki'])
  assert.equal(plan(killed, reserved(60)).names, ['dnsmasq', 'restart wiki'])
})

test('a run that leaves the server out leaves the restart to the run that changes it', () => {
  const partial = withHost(reserved(61), 'pve2', reserved(60))
  assert.equal(plan(reserved(60), partial).names, [])
  assert.equal(plan(partial, reserved(61)).names, ['dnsmasq', 'restart wiki'])
})

test('with a server outside the lab, another address restarts the guest, but writing the address down does not', () => {
  const outside = { 'services/dnsmasq.yaml': null }
  const unknown = wiki(formatDhcpGuest(110, 60).replace('address: 192.0.2.60, ', ''))
  assert.equal(plan(reserved(60, outside), reserved(61, outside)).names, ['restart wiki'])
  assert.equal(plan(reserved(60, outside, unknown), reserved(60, outside)).names, [])
})

test("a guest's settings come before its files, and a bind mount goes after the files on it", () => {
  const plain = renderGuestLab(container(''))
  const lab = (create: string) => renderGuestLab(container(create), appFiles('/srv/app.conf', 'one'))
  const bind = 'bindMounts: { /srv: { source: /tank } }'
  for (const create of ['mounts: { /srv: { disk: 1GiB } }', 'disk: 16GiB', 'cores: 4', bind]) {
    const { steps, names, sequences } = plan(plain, lab(create))
    assert.equal([steps[0]?.part, names[1], sequences.length], ['proxmox.guest.wiki', 'custom.app', 1], create)
  }
  assert.equal(plan(lab(bind), plain).names, ['custom.app', 'restart wiki'])
})

test("a larger disk also comes before the guest's firewall", () => {
  const next = renderGuestLab(container('disk: 16GiB'), { 'services/firewall.yaml': 'hosts: [wiki]\n' })
  const { names, steps } = plan(renderGuestLab(container('')), next)
  assert.equal([names[0], steps[1]?.layer], ['proxmox.guest.wiki', 0])
})

function listNotices(old: Files, changes: Files): string {
  const parse = (files: Files) =>
    parseValidLab(labValuesToSources(filterValues({ ...guestLabFiles, ...files }, (text) => text !== null)))
  const before = parse(old)
  const after = parse({ ...old, ...changes })
  const rollout = { format: 1, digest: '', lab: '', waves: [] } as const
  const effects = listLabChangeEffects({ before, after, rollout, renderers })
  return effects.flatMap(({ severity, detail }) => (severity === 'notice' ? [detail] : [])).join('\n')
}

test('the review warns if the router, DNS server or domain of a lease goes away', () => {
  const service = (text: string) => ({ 'services/dnsmasq.yaml': text })
  const text = dhcpFiles(60)['services/dnsmasq.yaml']
  const gateway = (end: number) => ({
    'networks.yaml': guestLabFiles['networks.yaml'].replace(' }', `, gateway: 192.0.2.${end} }`),
  })
  const domain = (name: string) => ({ 'lab.yaml': `${guestLabYaml}domain: ${name}.internal\n` })
  const old = { ...dhcpFiles(60), ...gateway(1), ...domain('old'), ...service(`${text}lease: 48h\n`) }

  const moved = listNotices(old, service(text.replace('pve2', 'pve1')))
  assert.match(moved, /keep the DNS server 192.0.2.12 for up to 48h.*wiki \(pct reboot 110 on pve1\)/)
  assert.match(listNotices(old, { 'services/dnsmasq.yaml': null }), 'keep the DNS server 192.0.2.12 for')
  assert.match(listNotices(old, gateway(2)), 'keep the router 192.0.2.1 for')
  assert.match(listNotices(old, domain('new')), 'keep the search domain old.internal for')
  assert.is(listNotices(old, service(text.replace('pve2', 'pve1: {}, pve2'))), '')
})

test('the review warns if a reserved address may still be leased to another MAC address', () => {
  const withNewMac = (end: number) => wiki(formatDhcpGuest(110, end).replace('BC:', 'BE:'))
  assert.match(listNotices(dhcpFiles(60), withNewMac(60)), 'while it is leased to bc:24:11:00:01:10')
  assert.is(listNotices(dhcpFiles(60), withNewMac(61)), '')
})

test('the review warns if a guest is not restarted for its reservation', () => {
  const guest = (end: number) => wiki(formatDhcpGuest(110, end, 'restart: false'))
  assert.match(listNotices({ ...dhcpFiles(60), ...guest(60) }, guest(61)), /keeps 192.0.2.60 .*pct reboot 110/)
})

test("the review warns about a mount that hides the lab's files, and about no other", () => {
  const old = { ...container(''), ...appFiles('/srv/app/conf', 'one') }
  assert.match(listNotices(old, container('mounts: { /srv/app: { disk: 1GiB } }')), 'hides /srv/app/conf')
  assert.is(listNotices(old, container('mounts: { /srv/ap: { disk: 1GiB } }')), '')
})

test.run()
