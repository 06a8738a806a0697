/** Runs the commands on a lab with `os: other` guests, on simulated hosts. Any attempt to connect to one fails the test. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import type { HostTransport } from '../../../scripts/cli/host-transport.ts'
import { runDeployCommand } from '../../../scripts/commands/deploy.ts'
import { renderers } from '../../../renderers/index.ts'
import { renderLabOrThrow } from '../../../scripts/lib/bundle/load-lab.ts'
import { queryLabDriftStatus } from '../../../scripts/lib/procedures/status/drift.ts'
import { releaseHosts } from '../../../scripts/lib/procedures/release.ts'
import { createSshConnector } from '../../../scripts/lib/ssh/connector.ts'
import { parseKnownHosts } from '../../../scripts/lib/ssh/known-hosts.ts'
import { mergeSshRoutes } from '../../../scripts/lib/ssh/routes.ts'
import { parseHostKeyTrustRequest } from '../../../scripts/lib/ssh/trust/trust-request.ts'
import { formatLabStatus } from '../../../scripts/lib/review/text/lab-state-text.ts'
import { runPlanCommand, type PlanCommandOptions } from '../../../scripts/commands/plan.ts'
import { buildStatusJsonOutput } from '../../../scripts/commands/status.ts'
import { runUpkeepCommand, type UpkeepCommandOptions } from '../../../scripts/commands/upkeep.ts'
import { assertContract } from '../../contracts/contract.ts'
import { assertRefused } from '../../tools/assert-refused.ts'
import { useAndClose } from '../../tools/closing.ts'
import { recordingTerminal } from '../../tools/recording-terminal.ts'
import { plainDeployOptions, startGitLab, type GitLab, type GitLabFiles } from '../../deployment/labs/git-lab.ts'
import { guestLabYaml, renderGuestLab } from '../../deployment/labs/guest-lab.ts'

const vm = (address: string, memory: string) =>
  `type: vm\nvmid: 120\nnode: pve1\nos: other\nmemory: ${memory}\naddresses: { public: ${address} }\ncreate: { image: 'local:import/talos.qcow2' }\n`
const container = (os: string) =>
  `type: lxc\nvmid: 110\nnode: pve1\nos: ${os}\naddresses: { public: 192.0.2.110 }\ncreate: { template: debian-13-standard }\n`
const base: GitLabFiles = {
  'lab.yaml': guestLabYaml,
  'networks.yaml': 'public: { carrier: physical, subnets: [192.0.2.0/24], bridge: vmbr0 }\n',
  'nodes/pve1.yaml': 'id: 1\naddresses: { public: { port: eno1, address: 192.0.2.11, gateway: 192.0.2.1 } }\n',
  'services/proxmox.yaml': 'version: 9\n',
  'services/hosts.yaml': 'network: public\n',
}
const silent = { note() {}, colour: false, warnings: false }

/** Records every host that a command tries to connect to, even if the command ignores the result. */
function watchConnections(git: GitLab) {
  const contacted = new Set<string>()
  const reach: HostTransport = {
    clock: git.reach.clock,
    async connect(...input) {
      const connect = await git.reach.connect(...input)
      return (host, route) => (contacted.add(host), connect(host, route))
    },
  }
  /** Deploys the files with the digest of their plan, and returns the plan's text. */
  const deploy = async (files: GitLabFiles, isPlanExact = true) => {
    const from = git.deployed()
    await git.commit(files)
    const plan = async (format: PlanCommandOptions['format']) => {
      const { printed, terminal } = recordingTerminal({ columns: 400 })
      await runPlanCommand({ lab: git.lab, base: from ?? '', format, json: false }, terminal)
      return printed.out
    }
    const reviewed =
      from === null || !isPlanExact ? {} : { reviewed: /"digest": "(\w+)"/.exec(await plan('json'))![1]! }
    const { printed, terminal } = recordingTerminal()
    const options = { ...plainDeployOptions, lab: git.lab, apply: true, adopt: from === null, ...reviewed }
    assert.is(await runDeployCommand(options, terminal, reach), 0, printed.note + printed.out)
    return from === null ? '' : await plan('text')
  }
  return { contacted, reach, deploy }
}

test('an "os: other" VM is created, changed, restarted, renamed and removed, and no command connects to it', () => {
  const first = { ...base, 'guests/talos.yaml': vm('192.0.2.120', '1GiB') }
  return useAndClose(startGitLab(first), async (git) => {
    const { contacted, reach, deploy } = watchConnections(git)
    const config = () => git.read('pve1', 'etc/pve/nodes/pve1/qemu-server/120.conf') ?? ''
    const startMarker = () => git.read('pve1', 'run/guests/120')
    await deploy(first)
    assert.match(git.read('pve1', 'etc/hosts') ?? '', /192\.0\.2\.120\s+talos/)
    const firstStart = startMarker()
    const changed = vm('192.0.2.121', '2GiB')
    await deploy({ ...base, 'guests/talos.yaml': changed })
    assert.match(config(), /ip=192\.0\.2\.121[^]*^memory: 2048/m)
    assert.is.not(startMarker(), firstStart)
    await deploy({ ...base, 'guests/kube.yaml': changed })
    assert.match(config(), /^name: kube$/m)

    const { lab } = git
    const rendering = await renderLabOrThrow(lab, git.repository.folder, renderers, silent)
    const connect = await reach.connect(mergeSshRoutes(rendering, {}), { lab })
    for (const only of [[], ['kube']]) {
      const status = await queryLabDriftStatus(rendering, only, connect)
      assertContract('status', buildStatusJsonOutput(status, null, null))
      assert.match(formatLabStatus(status, 0), 'kube  running on pve1 · no login (os: other)')
    }
    for (const only of [[], ['kube']]) {
      const options = { ...plainDeployOptions, lab, apply: true, only } as unknown as UpkeepCommandOptions
      assert.is(await runUpkeepCommand(options, recordingTerminal().terminal, reach), 0)
    }
    const trust = (...positionals: readonly string[]) =>
      parseHostKeyTrustRequest({ positionals, replace: [] }, rendering)
    assert.equal((await trust()).hosts, ['pve1'])
    await assertRefused(trust('kube'), 'guest-not-managed', ['kube'], 2)
    const release = (host: string) =>
      releaseHosts({ rendering, hosts: [host], apply: false, connect, owner: 'a', run: 'b', token: 'c' })
    assert.is((await release('pve1')).exit, 0)
    await assertRefused(release('kube'), 'guest-not-managed', ['kube'], 2)

    await deploy(base)
    assert.is.not(startMarker(), null)
    assert.equal([...contacted], ['pve1'])
  })
})

test('a managed guest changes to "os: other" and back, and keeps its files meanwhile', () => {
  const managed = { ...base, 'guests/wiki.yaml': container('debian') }
  const more = { 'guests/nas.yaml': 'type: vm\nvmid: 130\nnode: pve1\nos: other\naddresses: { public: 192.0.2.130 }\n' }
  return useAndClose(startGitLab(managed), async (git) => {
    const { contacted, deploy } = watchConnections(git)
    await deploy(managed)
    const deployed = git.read('wiki', 'etc/hosts')
    contacted.clear()
    assert.match(
      await deploy({ ...managed, ...more, 'guests/wiki.yaml': container('other') }),
      'no longer logs in to wiki',
    )
    assert.equal([[...contacted], git.read('wiki', 'etc/hosts')], [['pve1'], deployed])
    // The plan cannot know which files the guest still has.
    assert.match(await deploy({ ...managed, ...more }, false), 'manages wiki as Debian')
    assert.match(git.read('wiki', 'etc/hosts') ?? '', /192\.0\.2\.130\s+nas/)
  })
})

test('the connector refuses a guest with "os: other" before it opens any socket', () => {
  const { hosts } = renderGuestLab({ 'guests/wiki.yaml': container('other') })
  const connect = createSshConnector({
    routes: { pve1: hosts['pve1']!.way },
    knownHosts: parseKnownHosts(''),
    identity: { privateKey: '' },
    dial: () => Promise.reject(new Error('a socket was opened')),
  })
  return assertRefused(connect('wiki', hosts['wiki']!.way), 'guest-not-managed')
})

test.run()
