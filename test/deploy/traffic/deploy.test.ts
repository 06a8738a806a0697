/** `quorate deploy` on simulated hosts whose open connections or Proxmox VE firewall conflict with the change. */
import { mkdirSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import type { DeployOutcome } from '../../../scripts/lib/engine/outcome.ts'
import type { SshHostConnector } from '../../../scripts/lib/ssh/remote.ts'
import { deployOutcomeMarkdownBlocks } from '../../../scripts/lib/review/markdown/outcome-markdown.ts'
import { assertContract } from '../../contracts/contract.ts'
import { useAndClose } from '../../tools/closing.ts'
import { buildGitLabFiles, startGitLab, type GitLab, type GitLabFiles } from '../../deployment/labs/git-lab.ts'

const banner = 'banner: { title: A banner, hosts: [nodes], layer: monitoring, files: [/etc/banner] }\n'
const base = buildGitLabFiles(['n1', 'n2'], banner, { 'nodes/etc/banner': 'hello\n' })
const withFirewall = (more = ''): GitLabFiles => ({ ...base, 'services/firewall.yaml': `hosts: [n1]\n${more}` })

const sockets = [
  'tcp LISTEN 0 64 0.0.0.0:2049 0.0.0.0:*',
  'tcp ESTAB 0 0 192.0.2.11:2049 192.0.2.12:815',
  'tcp LISTEN 0 64 0.0.0.0:80 0.0.0.0:*',
  'tcp ESTAB 0 0 192.0.2.11:80 203.0.113.9:50000',
].join('\n')

function write({ hosts }: GitLab, host: string, path: string, text: string): void {
  const file = join(hosts.folder(host), path)
  mkdirSync(dirname(file), { recursive: true })
  writeFileSync(file, `${text}\n`)
}

/** The first block of lines to paste. */
function snippetIn(printed: string): string {
  return /^Add to .*:\n\n((?:.+\n)+)/m.exec(printed)?.[1] ?? ''
}

test('closing a port in use is refused before anything changes, and the suggested flow resolves that', () =>
  useAndClose(startGitLab(withFirewall()), async (lab) => {
    write(lab, 'n1', 'run/sim/sockets', sockets)
    await lab.commit(withFirewall())
    const preview = await lab.deploy({ apply: false, json: true })
    const outcome = JSON.parse(preview.out) as DeployOutcome
    assertContract('outcome', outcome)
    assert.is(outcome.exit, 4)
    assert.match(deployOutcomeMarkdownBlocks(outcome, 'the log').join('\n'), /n1 closes TCP 80[^]*\n {2}tcp-2049: /)

    const refused = await lab.deploy()
    assert.is(refused.exit, 4)
    assert.match(refused.note, 'n1 closes TCP 2049, in use by n2 (192.0.2.12)')
    assert.match(refused.note, '--accept-outage ports@n1')
    assert.equal([lab.read('n1', 'etc/banner'), lab.read('n1', 'etc/quorate/firewall.nft')], [null, null])
    assert.is((await lab.deploy({ apply: false, acceptOutage: ['ports@n1'] })).exit, 0)

    await lab.commit(withFirewall(snippetIn(refused.note)))
    const passed = await lab.deploy()
    assert.is(passed.exit, 0, passed.note)
    assert.is(passed.note.match(/warning +n1 closes TCP 80, in use by 203\.0\.113\.9/g)?.length, 1)
    assert.match(lab.read('n1', 'run/sim/nft') ?? '', 'ip saddr { 192.0.2.12 } tcp dport { 2049 } accept')
  }))

test('closing a published port is refused until it has a flow, and removing that flow only warns', () =>
  useAndClose(startGitLab(withFirewall()), async (lab) => {
    await lab.commit(withFirewall('docker: false\n'))
    write(
      lab,
      'n1',
      'run/sim/iptables-save',
      '-A PREROUTING -p tcp --dport 8080 -j DNAT --to-destination 172.17.0.2:80',
    )
    assert.is((await lab.deploy()).exit, 0)

    await lab.commit(withFirewall())
    const refused = await lab.deploy({ apply: false })
    assert.is(refused.exit, 4)
    assert.match(refused.note, /n1 closes TCP 8080, published by[^]*--accept-outage ports@n1/)

    await lab.commit(withFirewall(snippetIn(refused.note + refused.out)))
    const passed = await lab.deploy()
    assert.is(passed.exit, 0, passed.note)

    await lab.commit(withFirewall())
    const reverted = await lab.deploy({ apply: false })
    assert.is(reverted.exit, 0, reverted.note)
    assert.match(reverted.note, /n1 closes TCP 8080, .*no longer has that flow/)
  }))

test('a connection that appears during the run stops the closing step, and the earlier steps are rolled back', () =>
  useAndClose(startGitLab(withFirewall()), async (lab) => {
    await lab.commit(withFirewall())
    const connectLate =
      (connect: SshHostConnector): SshHostConnector =>
      async (host, way) => {
        if (lab.read('n1', 'etc/quorate/firewall.nft') !== null) write(lab, 'n1', 'run/sim/sockets', sockets)
        return connect(host, way)
      }
    const stopped = await lab.deploy({}, connectLate)
    assert.is(stopped.exit, 3, stopped.note)
    assert.match(stopped.note, 'n1 closes TCP 2049, in use by n2')
    assert.equal([lab.read('n1', 'etc/banner'), lab.read('n1', 'etc/quorate/firewall.shut.nft')], [null, null])

    await lab.commit(withFirewall(snippetIn(stopped.note)))
    const passed = await lab.deploy()
    assert.is(passed.exit, 0, passed.note)
  }))

test("if Proxmox VE's firewall drops an existing flow, the run warns; a new flow is refused until its rule exists", () => {
  const withProxy = (port: number): GitLabFiles => ({
    ...base,
    'lab.yaml': 'name: small\nplatform: proxmox\nmanagement: { network: public }\n',
    'services/haproxy.yaml': `hosts: [n1]\nfrontends: { web: { listen: [{ network: public, port: ${port} }], backend: app } }\nbackends: { app: { network: public, port: 80, servers: { n2: {} } } }\n`,
  })
  const cluster = (rules: string): string => `[OPTIONS]\nenable: 1\n\n[RULES]\n${rules}IN HTTP(ACCEPT) -dest 192.0.2.12`
  return useAndClose(startGitLab(withProxy(443)), async (lab) => {
    await lab.commit(withProxy(443))
    const first = await lab.deploy()
    assert.is(first.exit, 0, first.note)
    for (const node of ['n1', 'n2']) write(lab, node, 'etc/pve/firewall/cluster.fw', cluster(''))
    const warned = await lab.deploy()
    assert.is(warned.exit, 0, warned.note)
    assert.match(warned.note, 'the Proxmox VE firewall drops the flow "haproxy web", TCP 443 from anywhere to n1')
    assert.is(snippetIn(warned.out), 'IN ACCEPT -p tcp -dport 443 # haproxy web\n')

    // The settings had port 80 before, for the backend: only the earlier commit shows that this flow is new.
    await lab.commit(withProxy(80))
    const refused = await lab.deploy()
    assert.is(refused.exit, 4, refused.note)
    assert.match(refused.note, '--accept-outage pve-firewall@n1')
    assert.match(refused.note, 'Add to n1:/etc/pve/nodes/n1/host.fw')
    write(lab, 'n1', 'etc/pve/nodes/n1/host.fw', `[RULES]\n${snippetIn(refused.note)}`)
    const passed = await lab.deploy({ apply: false })
    assert.is(passed.exit, 0, passed.note)
    assert.not.match(passed.note, 'Proxmox VE firewall')
  })
})

test.run()
