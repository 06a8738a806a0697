/** Tests reading back and updating a running k3s. The k3s binary is a test double that prints its version. */
import { existsSync } from 'node:fs'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderK3sConfig, k3sPrerequisites } from '../../../renderers/k3s/parts.ts'
import { k3sBinaryUpgradeSpec } from '../../../renderers/k3s/upgrade.ts'
import { k3sImportReader } from '../../../renderers/k3s/read.ts'
import { k3sSettingsByHost } from '../../../renderers/k3s/settings.ts'
import { k3sRolloutStrategy } from '../../../renderers/k3s/transition.ts'
import { sha256 } from '../../../scripts/lib/bundle/canonical.ts'
import { renderVariant } from '../../analysis/variant.ts'
import { testWithFakeCluster } from '../../deployment/labs/fake-cluster.ts'
import { withLabValue } from '../with-lab-value.ts'

const binary = (version: string) => `#!/bin/sh\necho 'k3s version ${version} (0a)'\n`
const release = { version: 'v1.34.1+k3s1', sha256: [sha256(binary('v1.34.1+k3s1'))] }
const { lab } = await renderVariant({}, 'docs/examples/benchmark')
const k3s = k3sBinaryUpgradeSpec(
  withLabValue(withLabValue(lab, ['services', 'k3s', 'release'], release), ['services', 'k3s', 'agents'], ['dns1']),
)!
const servers = ['kube1', 'kube2', 'kube3']

function read(textOf: (host: string) => string, unit = '') {
  const file = (text: string) => ({ mode: '0600', owner: 'root:root', text })
  const hosts = servers.map((name) => ({
    name,
    platform: 'debian' as const,
    debian: '13',
    enabled: ['k3s.service'],
    files: { '/etc/rancher/k3s/config.yaml': file(textOf(name)), '/etc/systemd/system/k3s.service': file(unit) },
  }))
  return k3sImportReader.service(
    hosts,
    lab,
    () => true,
    () => false,
    () => [],
  )
}

test('importing the rendered files gives the same settings', () => {
  const { service } = read((host) => renderK3sConfig(k3sSettingsByHost(lab)[host]!))
  assert.equal(k3sSettingsByHost(withLabValue(lab, ['services', 'k3s'], service)), k3sSettingsByHost(lab))
})

test('hand-written files are imported with the cluster-init server first, unless an option would be lost', () => {
  const byHand = (host: string) =>
    `---\r\n${host === 'kube2' ? 'cluster-init: true' : 'server: https://10.0.1.42:6443'}\r\ntoken: "abc" # ours\r\ndisable:\r\n  - traefik\r\n`
  assert.equal(read(byHand).service, {
    network: 'services',
    servers: ['kube2', 'kube1', 'kube3'],
    disable: ['traefik'],
  })
  assert.is(read(byHand).secrets?.[0]?.value, 'abc')
  assert.is(read((host) => `${byHand(host)}flannel-backend: none\n`).service, null)
  assert.is(read(byHand, "ExecStart=/usr/local/bin/k3s \\\n  server \\\n '--disable=coredns'").service, null)
  assert.not.match(JSON.stringify(read((host) => `datastore-endpoint: mysql://a:secret@${host}`)), 'secret')
})

test('agents that have the server token are imported with that choice, so that the lab passes the check', () => {
  const host = (name: string, unit: string, text: string) => ({
    name,
    platform: 'debian' as const,
    debian: '13',
    enabled: [unit],
    files: { '/etc/rancher/k3s/config.yaml': { mode: '0600', owner: 'root:root', text } },
  })
  const hosts = [host('kube1', 'k3s.service', 'cluster-init: true'), host('kube2', 'k3s-agent.service', 'server: x')]
  const { service } = k3sImportReader.service(
    hosts,
    lab,
    () => true,
    () => false,
    () => [],
  )
  assert.equal(service, { network: 'services', servers: ['kube1'], agents: ['kube2'], agentToken: false })
})

test('an agent token is imported as its own secret', () => {
  const { service, secrets } = read(() => 'cluster-init: true\ntoken: abc\nagent-token: def\n')
  assert.equal(service, { network: 'services', servers, agentToken: true })
  assert.equal(
    secrets?.map(({ id, value }) => `${id}=${value}`),
    ['k3s.token=abc', 'k3s.agent-token=def'],
  )
})

test('changing the members of the etcd datastore is a rolling restart, and switching to another etcd is refused', () => {
  const to = (...urls: readonly string[]) =>
    k3sRolloutStrategy(
      k3sSettingsByHost(lab),
      k3sSettingsByHost(withLabValue(lab, ['services', 'k3s', 'datastore'], urls)),
    ).kind
  assert.equal(
    [to('http://10.0.1.41:2379', 'http://10.0.1.44:2379'), to('http://10.0.1.44:2379')],
    ['rolling', 'refuse'],
  )
})

test('servers are upgraded before agents, and skipping a minor version or downgrading is refused', () => {
  assert.equal(k3s.hosts, [...servers, 'dns1'])
  const isAllowed = ([server, agent]: readonly number[]) =>
    k3s.refusal('kube1', { kube1: 'v1.33.0', kube2: 'v1.34.0', kube3: `v1.${server}.0`, dns1: `v1.${agent}.0` }) ===
    null
  assert.equal([[33, 31], [32, 32], [35, 33], [33, 30], []].map(isAllowed), [true, false, false, false, false])
})

testWithFakeCluster(
  'a binary with the wrong checksum is not installed, and a failed restart still reports the old version',
  ({ on, write }) => {
    write('usr/local/bin/k3s', binary('v1.33.5+k3s1'))
    write('bin/curl', '#!/bin/sh\nwhile [ "$1" != --output ]; do shift; done; cp "$QUORATE_ROOT/offered" "$2"\n')
    const after = (offered: string, restartExit: number) => {
      write('offered', binary(offered))
      write('bin/systemctl', `#!/bin/sh\nexit ${restartExit}\n`)
      return [on('kube1', k3s.install('kube1')).exit, on('kube1', k3s.ask).stdout.trim()]
    }
    assert.equal(after('v1.34.1+doctored', 0), [1, 'v1.33.5+k3s1'])
    assert.equal(after(release.version, 1), [1, 'v1.33.5+k3s1'])
    assert.equal(after(release.version, 0), [0, release.version])
  },
)

testWithFakeCluster(
  'the printed command installs the release, and sets aside a binary with the wrong checksum',
  ({ root, on, write }) => {
    const settings = k3sSettingsByHost(withLabValue(lab, ['services', 'k3s', 'release'], release))['kube1']!
    const command = k3sPrerequisites(settings)
      .byHand!['/usr/local/bin/k3s']!.replace('on the host: ', '')
      .replaceAll('/usr/local/bin/', `${root}/`)
    // The test double of curl prints an installer that copies the requested version.
    write('bin/curl', `#!/bin/sh\necho 'cp "$QUORATE_ROOT/$INSTALL_K3S_VERSION" "$QUORATE_ROOT/k3s"'\n`)
    const install = (offered: string) => {
      write(release.version, binary(offered))
      return [on('kube1', ['sh', '-c', command]).exit, existsSync(`${root}/k3s`)]
    }
    assert.equal(install('v1.34.1+doctored'), [1, false])
    assert.equal(install(release.version), [0, true])
  },
)

test.run()
