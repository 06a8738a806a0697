/** Which services a guest gets, depending on its `os`. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../renderers/index.ts'
import { selectHosts, serviceDefinition, type Json, type Renderer } from '../../renderers/renderer.ts'
import { listLabChangeEffects } from '../../scripts/lib/analysis/effects.ts'
import { listRenderedFileChanges } from '../../scripts/lib/bundle/compare.ts'
import { renderLab } from '../../scripts/lib/bundle/render.ts'
import { parseAndValidateLab } from '../../scripts/lib/definition/definition.ts'
import { describeUbuntuMismatch, findDebianReleaseMismatch } from '../../scripts/lib/deploy/debian-release-mismatch.ts'
import type { HostFacts } from '../../scripts/lib/hosts/state/facts.ts'
import { findPackageUpgradeRisks, parsePendingAptUpdates } from '../../scripts/lib/procedures/upkeep/pending-updates.ts'
import type { Rollout } from '../../scripts/lib/rollout/rollout.ts'
import { omitWhatNeedsOtherSystems } from '../../scripts/lib/rehearsal/adapt-rendering.ts'
import { labValuesToSources } from '../settings/lab-files.ts'

type Files = Readonly<Record<string, string>>

const guest = (vmid: number, more = '') =>
  `type: vm\nvmid: ${vmid}\nnode: pve1\ntags: [apps]\naddresses: { lan: 192.0.2.${vmid} }\n${more}`
const base: Files = {
  'lab.yaml': 'name: systems\nplatform: proxmox\ndebian: 13\ndomain: example.lab\nmanagement: { network: lan }\n',
  'networks.yaml': 'lan: { carrier: physical, subnets: [192.0.2.0/24], bridge: vmbr0 }\n',
  'nodes/pve1.yaml': 'id: 1\naddresses: { lan: { port: eno1, address: 192.0.2.11, gateway: 192.0.2.1 } }\n',
  'guests/web.yaml': guest(110),
  'guests/talos.yaml': guest(120, 'os: other\n'),
}

/** A user's renderer that knows nothing about `os`. */
const agent: Renderer = {
  service: 'agent',
  version: 1,
  schema: { type: 'object' },
  problems: () => [],
  settings(lab) {
    const { hosts, clients } = serviceDefinition<{ hosts: string[]; clients: string[] }>(lab, 'agent')!
    const settings: Json = selectHosts(lab, clients).map(({ name }) => name)
    return Object.fromEntries(selectHosts(lab, hosts).map(({ name }) => [name, settings]))
  },
  parts: () => [],
  groups: () => [],
  transition: () => ({ kind: 'rolling' }),
}
const registry = [...renderers, agent]

const define = (files: Files) => parseAndValidateLab(labValuesToSources({ ...base, ...files }), 'lab', registry)
const errors = (files: Files) => define(files).errors.map(({ rule, at }) => `${rule} ${at.path.join('.')}`)

function render(files: Files) {
  const { lab, problems, secrets } = define(files)
  if (lab === null) throw new Error(problems.map(({ message }) => message).join('\n'))
  const { rendering } = renderLab(lab, registry, secrets.fingerprints)
  const text = (host: string, path: string) => {
    const file = rendering.hosts[host]?.parts.flatMap((part) => part.files).find((each) => each.path === path)
    return JSON.stringify(rendering.contents[file?.content ?? ''] ?? null)
  }
  return { lab, rendering, text }
}

/** By service: a file in which HOSTS lists the hosts that run it, and the path of that list. */
const placements: Readonly<Record<string, readonly [string, string]>> = {
  agent: ['hosts: HOSTS\nclients: [talos, all]', 'hosts'],
  custom: ['talos: { title: Greeting, hosts: HOSTS, layer: monitoring, files: [/etc/motd] }', 'talos.hosts'],
  etcd: ['cluster: data\nnetwork: lan\nhosts: HOSTS', 'hosts'],
  firewall: ['hosts: HOSTS\nflows: { web: { from: [talos], to: [apps], tcp: [8080] } }', 'hosts'],
  haproxy: [
    'hosts: HOSTS\nfrontends: { api: { mode: tcp, listen: [{ network: lan, port: 443 }], backend: talos } }\nbackends: { talos: { mode: tcp, network: lan, port: 6443, servers: { talos: {} } } }',
    'hosts',
  ],
  hosts: ['network: lan\nhosts: HOSTS', 'hosts'],
  prometheus: [
    'network: lan\nservers: [web]\nexporters: HOSTS\ntargets: { api: { hosts: [apps], port: 9000 } }',
    'exporters',
  ],
  resolver: ['hosts: HOSTS\nservers: [198.51.100.53]', 'hosts'],
  sshd: ['hosts: HOSTS', 'hosts'],
  sysctl: ['forwarding: HOSTS', 'forwarding'],
  time: ['hosts: HOSTS\nservers: [ntp.example.com]', 'hosts'],
}
const placed = (hosts: string, services = Object.keys(placements)): Files => ({
  ...Object.fromEntries(
    services.map((name) => [`services/${name}.yaml`, placements[name]![0].replace('HOSTS', hosts)]),
  ),
  ...(services.includes('custom') ? { 'files/all/etc/motd': 'hello\n' } : {}),
})

test('host groups skip an "os: other" guest as a service\'s host, but include it as a client or target', () => {
  for (const selector of ['[guests]', '[apps]']) {
    const { rendering, text } = render(placed(selector))
    const { services, parts, way } = rendering.hosts['talos']!
    assert.equal([services, parts, way.addresses], [{}, [], []])
    assert.equal(Object.keys(rendering.hosts['web']!.services), Object.keys(placements))
    assert.equal(rendering.hosts['web']!.services['agent']?.settings, ['pve1', 'talos', 'web'])
    assert.match(text('web', '/etc/hosts'), 'talos.example.lab')
    assert.match(text('web', '/etc/quorate/firewall.nft'), /192\.0\.2\.120.{1,20}8080/)
    assert.match(text('web', '/etc/haproxy/haproxy.cfg'), '192.0.2.120:6443')
    assert.match(text('web', '/etc/prometheus/prometheus.yml'), '192.0.2.120:9000')
    assert.not.match(text('web', '/etc/prometheus/prometheus.yml'), '192.0.2.120:9100')
    assert.not.match(JSON.stringify(rendering.hosts['web']!.services['etcd']), 'talos')
  }
})

test('naming an "os: other" guest as a service\'s host gives one error, at that name', () => {
  for (const [service, [, path]] of Object.entries(placements)) {
    const found = errors(placed('[guests, talos]', [service])).filter((text) => !text.startsWith('members-on-one-node'))
    assert.equal(found, [`service-needs-login ${path}.1`], service)
  }
  const dns = 'network: lan\nupstream: [198.51.100.53]\nservers: { talos: {} }'
  assert.equal(errors({ 'services/dnsmasq.yaml': dns }), ['service-needs-login servers.talos'])
  const values = 'values: { all: { vm.swappiness: 1 }, talos: { vm.swappiness: 2 } }'
  assert.equal(errors({ 'services/sysctl.yaml': values }), ['service-needs-login values.talos'])
})

test('"debian" is an error in a guest with another operating system', () => {
  const withRelease = (os: string) => errors({ 'guests/web.yaml': guest(110, `os: ${os}\ndebian: 13\n`) })
  const refused = ['debian-with-other-os debian']
  assert.equal(['debian', 'ubuntu', 'other'].map(withRelease), [[], refused, refused])
})

test('"os: debian" renders the same as no "os"', () => {
  const files = placed('[guests]')
  assert.equal(render({ ...files, 'guests/web.yaml': guest(110, 'os: debian\n') }).rendering, render(files).rendering)
})

test('a lab that logs in as another user can create guests', () => {
  const create = 'create: { image: "local:import/system.qcow2" }\n'
  const files = {
    'lab.yaml': base['lab.yaml']!.replace('network: lan', 'network: lan, user: anna'),
    'services/proxmox.yaml': 'version: 9\n',
    'guests/talos.yaml': guest(120, `os: other\n${create}`),
  }
  assert.equal(errors(files), [])
  assert.equal(errors({ ...files, 'guests/web.yaml': guest(110, create) }), [])
})

test('a change to or from "os: other" is explained, and the files stay', () => {
  const files = placed('[guests]', ['hosts', 'sshd'])
  const [managed, other] = [render({ ...files, 'guests/talos.yaml': guest(120) }), render(files)]
  const explain = (before: typeof other, after: typeof other) =>
    listLabChangeEffects({
      before: before.lab,
      after: after.lab,
      rollout: { waves: [] } as unknown as Rollout,
      renderers,
    })
      .map(({ detail }) => detail)
      .join()
  assert.match(explain(managed, other), /no longer logs in to talos.*files for hosts, sshd stay/)
  const changes = listRenderedFileChanges(managed.rendering, other.rendering)
  assert.equal([...new Set(changes.map(({ host, stays }) => `${host} ${stays}`))], ['talos true'])
  assert.match(explain(other, managed), /manages talos as Debian.*quorate trust talos/)
})

test('Ubuntu gets its resolver through systemd-resolved and its SSH ports through ssh.socket', () => {
  const files = placed('[web]', ['resolver', 'sshd'])
  const [debian, ubuntu] = [render(files), render({ ...files, 'guests/web.yaml': guest(110, 'os: ubuntu\n') })]
  const path = '/etc/systemd/resolved.conf.d/quorate.conf'
  assert.match(ubuntu.text('web', path), String.raw`[Resolve]\nDNS=198.51.100.53\nDomains=example.lab ~.\n`)
  const changes = listRenderedFileChanges(debian.rendering, ubuntu.rendering)
  assert.equal(
    changes.map((change) => [change.path, change.stays]),
    [['/etc/resolv.conf', true]],
  )
  assert.equal(
    omitWhatNeedsOtherSystems(ubuntu.rendering).hosts['web']?.parts.map(({ id }) => id),
    ['sshd'],
  )
  // A new guest that needs a package is refused without "packages: install".
  assert.equal(ubuntu.rendering.hosts['web']?.parts.find(({ id }) => id === 'resolver.resolved')?.needs.packages, {})
  const usesSocket = ({ rendering }: typeof debian) =>
    JSON.stringify(rendering.hosts['web']).includes('restart ssh.socket')
  assert.equal([debian, ubuntu].map(usesSocket), [false, true])
})

test('Ubuntu is not compared with the Debian release, and has its own security and release updates', () => {
  const bundle = render({ 'guests/web.yaml': guest(110, 'os: ubuntu\n') }).rendering.hosts['web']!
  const reports = (debian: string) => describeUbuntuMismatch({ host: 'web', debian } as HostFacts, bundle).length
  assert.equal(
    [reports('trixie/sid'), reports('12.7'), findDebianReleaseMismatch({ debian: '12.7' }, bundle)],
    [0, 1, null],
  )
  const update = (to: string) =>
    parsePendingAptUpdates(
      `Inst base-files [13ubuntu10] (${to} Ubuntu:24.04/noble-updates, Ubuntu:24.04/noble-security [amd64])`,
    )
  assert.is(update('13ubuntu10.1').packages[0]?.security, true)
  assert.equal(findPackageUpgradeRisks(update('13ubuntu10.1'), bundle), [])
  assert.match(findPackageUpgradeRisks(update('13.3ubuntu6'), bundle).join(), 'do-release-upgrade')
})

test.run()
