/** WireGuard's files, plans and import. The real daemons are in test/rehearsal/machines/inside/wireguard.ts. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../../renderers/index.ts'
import type { RunningHost } from '../../../renderers/renderer.ts'
import { wireguard } from '../../../renderers/wireguard/index.ts'
import { wireguardImportReader } from '../../../renderers/wireguard/read.ts'
import { listRenderedFileChanges } from '../../../scripts/lib/bundle/compare.ts'
import { fillPlaceholders } from '../../../scripts/lib/bundle/fill-placeholders.ts'
import { createSecretSource } from '../../../scripts/lib/secrets/sources.ts'
import { createFakeSecrets } from '../../../scripts/lib/secrets/fake-secrets.ts'
import { collectInitAnswers } from '../../../scripts/lib/repository/collect-answers.ts'
import { generateNewLabRepositoryFiles } from '../../../scripts/lib/repository/repository-files.ts'
import { planRollout } from '../../../scripts/lib/rollout/plan.ts'
import { renderEdited, type LabEdit } from '../../rehearsal/edited-lab.ts'
import { withLabValue } from '../with-lab-value.ts'
import { otherAddress, otherPort, secondLink, withoutThirdNode, withWireguard } from './wireguard-lab.ts'

const labWith = (...edits: readonly LabEdit[]) =>
  renderEdited('docs/examples/demo', [['requirements.yaml', ', onlyFor: corosync', ''], ...withWireguard, ...edits])

async function planned(...edits: readonly LabEdit[]) {
  const [{ rendering: before }, { rendering: after }] = [await labWith(), await labWith(...edits)]
  return planRollout(before, after, listRenderedFileChanges(before, after), renderers, { last: [] })
}

async function textOf(host: string, path: string, ...edits: readonly LabEdit[]): Promise<string> {
  const { hosts, contents } = (await labWith(...edits)).rendering
  const file = hosts[host]?.parts.flatMap(({ files }) => files).find((each) => each.path === path)
  return fillPlaceholders(contents[file?.content ?? ''] ?? [], createFakeSecrets(), {})
}

test('the derived public key matches the test vector in RFC 7748, section 6.1', () => {
  const secrets = createSecretSource(() =>
    Buffer.from('77076d0a7318a57d3c16c17251b26645df4c2f87ebc0992ab177fba51db92c2a', 'hex').toString('base64'),
  )
  assert.is(
    Buffer.from(secrets.value('key', 'x25519-key-pair', 'public'), 'base64').toString('hex'),
    '8520f0098930a754748b7ddcb43ef75a0dbf3a0d26381af4eba4a98eaa9b4e6a',
  )
})

test('a node behind NAT has no endpoint, and an IPv6-only node gets an IPv6 endpoint', async () => {
  const third = (address: string, gateway: string): readonly LabEdit[] => [
    ['nodes/pve3.yaml', "[192.0.2.13/24, '2001:db8:3::13/64']", address],
    ['nodes/pve3.yaml', "[192.0.2.1, '2001:db8:3::1']", gateway],
  ]
  const endpoints = async (host: string, edits: readonly LabEdit[]) =>
    (await textOf(host, '/etc/wireguard/fast.conf', ...edits)).match(/(?<=Endpoint = ).*/g)
  // With one real address, the lab is no longer an example.
  const accepted = ['pve1', 'pve2', 'dnsmasq'].map((subject) => ({
    rule: 'documentation-address',
    subject,
    reason: 'test',
  }))
  const hidden: readonly LabEdit[] = [
    ...third('192.168.1.13/24', '192.168.1.1'),
    ['lab.yaml', 'management:', `acceptWarnings: ${JSON.stringify(accepted)}\nmanagement:`],
  ]
  assert.equal(await endpoints('pve1', hidden), ['203.0.113.12:51820'])
  assert.equal(await endpoints('pve3', hidden), ['198.51.100.11:51820', '203.0.113.12:51820'])
  assert.equal(await endpoints('pve1', third('2001:db8:3::13/64', '2001:db8:3::1')), [
    '203.0.113.12:51820',
    '[2001:db8:3::13]:51820',
  ])
})

test('the firewall also accepts corosync traffic on the detour interfaces', async () => {
  const text = await textOf('pve1', '/etc/quorate/firewall.nft', ...secondLink, [
    'services/firewall.yaml',
    null,
    'hosts: [nodes]\n',
  ])
  assert.match(text, /iifname "fast-2" ip saddr .*corosync/)
  const flows = text.split('\n').filter((line) => line.includes(' accept comment '))
  assert.not.match(flows.join('\n'), '*"', 'a pattern would also match a neighbour such as fast-guests')
  assert.match(text, '51820-51852')
})

test('changing a peer, an address, a port or a link needs neither a tunnel restart nor an outage', async () => {
  for (const edits of [[withoutThirdNode], [otherAddress], [otherPort], secondLink]) {
    const result = await planned(...edits)
    assert.is(result.kind, 'rollout', JSON.stringify(result))
    assert.not.match(JSON.stringify(result), '"do":"restart"')
  }
})

test('an interface name reserved for detours is an error only if the lab could never have worked with it', async () => {
  const { lab } = await labWith()
  const severities = (name: string, carrier: string, fast: object) => {
    const renamed = withLabValue(lab, ['networks', 'cluster'], { ...lab.networks['cluster'], interface: name, carrier })
    const networks = { fast: { port: 51820, ...fast }, ...(carrier === 'wireguard' ? { cluster: { port: 655 } } : {}) }
    const found = wireguard.problems?.(withLabValue(renamed, ['services', 'wireguard', 'networks'], networks)) ?? []
    return found.map(({ rule, severity }) => `${severity} ${rule}`)
  }
  const [error, warning] = [['error name-of-a-detour'], ['warning name-of-a-detour']]
  assert.equal(severities('fast-2', 'wireguard', {}), error)
  assert.equal(severities('fast-2', 'wireguard', { keys: 'secrets' }), [])
  assert.equal(severities('fast-2', 'tinc', { detours: true }), error)
  assert.equal(severities('fast-9', 'tinc', { detours: true }), warning)
  assert.equal(severities('fast-2', 'tinc', {}), [])
  assert.equal(severities('fast-33', 'tinc', { detours: true }), [])
  assert.equal(severities('fast-2b', 'wireguard', { detours: true }), [])
})

test('a changed script or drop-in, as after a quorate update, interrupts no tunnel', async () => {
  const { hosts } = (await labWith()).rendering
  const files = hosts['pve1']?.parts.find(({ id }) => id === 'wireguard.fast')?.files ?? []
  assert.equal(
    files.filter(({ onChange }) => onChange.interrupts.length === 0).map(({ path }) => path),
    ['/etc/systemd/system/wg-quick@fast.service.d/quorate.conf', '/etc/wireguard/fast.d/sync.sh'],
  )
})

test("switching corosync's VPN from tinc to WireGuard in place is refused", async () => {
  const result = await planned(
    ['networks.yaml', 'carrier: tinc', 'carrier: wireguard'],
    ['services/tinc.yaml', '  cluster:\n    port: 655\n', ''],
    ['services/wireguard.yaml', '{ fast', '{ cluster: { port: 655 }, fast'],
  )
  assert.match(
    result.kind === 'refused' ? (result.refusals[0]?.why ?? '') : '',
    'the first node to switch would be cut off',
  )
})

test("init can use WireGuard between the nodes, and keeps the guests' network on tinc", async () => {
  const given = { node: ['a=192.0.2.11/24', 'b=192.0.2.12/24', 'c=192.0.2.13/24'], carrier: 'wireguard' }
  const files = await generateNewLabRepositoryFiles(await collectInitAnswers(given, 'lab', renderers, null), renderers)
  assert.match(String(files['lab/networks.yaml']), /cluster:[^]*carrier: wireguard[^]*services:[^]*carrier: tinc/)
})

test('import reads a WireGuard mesh between the nodes, and reports tunnels that it cannot express', async () => {
  const { lab } = await labWith()
  const read = (more: string, path = '/etc/wireguard/fast.conf', byStanza = false) => {
    const hosts = [1, 2].map((id): RunningHost => {
      const text = `[Interface]\r\nPrivateKey=k${id}\r\nlistenport = 5 # ours\r\nAddress = 10.0.2.${id}/24\r\n[Peer]\r\nAllowedIPs = 10.0.2.${3 - id}/32\r\n${id === 1 ? more : ''}`
      return {
        name: `pve${id}`,
        platform: 'debian',
        debian: '13',
        enabled: byStanza ? [] : ['wg-quick@fast.service'],
        files: {
          [path]: { mode: '0600', owner: 'root:root', text: byStanza ? text.replace(/Address.*/, '') : text },
          '/etc/network/interfaces.d/sdn': {
            mode: '0644',
            owner: 'root:root',
            text: byStanza ? `iface fast inet static\n\taddress 10.0.2.${id}/24\n` : '',
          },
        },
      }
    })
    return wireguardImportReader.service(
      hosts,
      lab,
      () => true,
      () => false,
    )
  }
  assert.equal(read('').service, { over: 'public', networks: { fast: { port: 5, keys: 'secrets' } } })
  assert.equal(
    read('').secrets?.map(({ value }) => value),
    ['k1', 'k2'],
  )
  assert.equal(read('', '/etc/wireguard/proxmox/fast.conf', true).service, read('').service)
  for (const left of [
    read('[Peer]\nAllowedIPs = 10.0.2.99'),
    read('PresharedKey = x'),
    read('', '/etc/wireguard/idle.conf'),
  ])
    assert.equal([left.service, left.remarks?.length], [null, 2])
})

test.run()
