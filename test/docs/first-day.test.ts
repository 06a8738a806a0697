/** Types the manual's commands from "quorate init" to a running container on simulated hosts, for each shape of lab. */
import { execFileSync, spawnSync } from 'node:child_process'
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../renderers/index.ts'
import { renderLabFolder } from '../../scripts/lib/bundle/load-lab.ts'
import type { LabRendering } from '../../scripts/lib/bundle/rendering.ts'
import { sshKeyFingerprint } from '../../scripts/lib/ssh/known-hosts.ts'
import { startSimulatedLab, type SimulatedLab } from '../../scripts/lib/simulator/lab.ts'
import { removeHostFolders } from '../deployment/remove-hosts.ts'
import {
  firstDaySteps,
  growthSteps,
  impliedSteps,
  mergeLines,
  replaceServerOption,
  serverInitOptions,
  typeSteps,
  type FirstDayShape,
  type FirstDayWorkstation,
} from './first-day.ts'
import { firstDayTasks, listYamlBlocks, pullRequestPage, readPage, workflowsPage } from './manual.ts'
import { enter, quorate, type Step } from './typing.ts'
import { useOwnValues } from './own-values.ts'

const identity = { GIT_AUTHOR_NAME: 'you', GIT_AUTHOR_EMAIL: 'you@localhost' }
const env = { ...process.env, ...identity, GIT_COMMITTER_NAME: 'you', GIT_COMMITTER_EMAIL: 'you@localhost' }

async function run(words: readonly string[], expected = 0): Promise<string> {
  const { exit, said } = await quorate(words)
  assert.is(exit, expected, `${words.join(' ')}\n${said}`)
  return said
}

const shell = (line: string, cwd = '.') => void execFileSync('bash', ['-euc', line], { cwd, env, stdio: 'pipe' })

/** Renders the lab with every host that the steps add, which decides the simulated hosts that exist. */
async function renderFinalLab(folder: string, steps: readonly Step[]): Promise<LabRendering> {
  const copy = join(folder, 'final')
  shell('mkdir final && cp -r my-lab/lab final/', folder)
  for (const { line } of steps) if (!/^(?:quorate|git) /.test(line)) shell(line, copy)
  const { definition, rendering } = await renderLabFolder(join(copy, 'lab'), copy, renderers)
  assert.equal(definition.problems, [])
  return addQuorumDevice(rendering!)
}

/** The quorum device is a Debian machine, which is not a host of the lab. */
function addQuorumDevice(rendering: LabRendering): LabRendering {
  const { quorumDevice, hosts } = rendering
  if (quorumDevice === undefined) return rendering
  const way = { addresses: [quorumDevice.address], port: 22, user: 'pi', via: [] }
  const device = {
    ...hosts['pve1']!,
    host: 'pi',
    platform: 'debian' as const,
    way,
    services: {},
    parts: [],
    groups: [],
  }
  return { ...rendering, hosts: { ...hosts, pi: device } }
}

/** Removes the certificates that simulated nodes start with, and lets the device install corosync-qnetd. */
function resetQuorumDevice(lab: SimulatedLab): void {
  for (const node of ['pve1', 'pve2']) rmSync(join(lab.folder(node), 'etc/corosync/qdevice'), { recursive: true })
  writeFileSync(
    join(lab.folder('pi'), 'run/sim/archive/corosync-qnetd'),
    'path /usr/bin/corosync-qnetd\nconf /etc/corosync/qnetd/nssdb/qnetd-cacert.crt\nunit corosync-qnetd.service\n',
  )
}

/** Writes the Debian release and the network configuration of the Proxmox VE installer. */
function installNodes(lab: SimulatedLab, { hosts }: LabRendering): void {
  for (const { host, way } of Object.values(hosts).filter(({ kind }) => kind === 'node')) {
    const [address = ''] = way.addresses
    const bridge = `address ${address}/24\n\tgateway ${address.replace(/\d+$/, '1')}\n\tbridge-ports nic0\n\tbridge-stp off\n\tbridge-fd 0`
    mkdirSync(join(lab.folder(host), 'etc/network'), { recursive: true })
    writeFileSync(join(lab.folder(host), 'etc/os-release'), 'VERSION_CODENAME=trixie\n')
    writeFileSync(
      join(lab.folder(host), 'etc/network/interfaces'),
      `auto lo\niface lo inet loopback\n\niface nic0 inet manual\n\nauto vmbr0\niface vmbr0 inet static\n\t${bridge}\n`,
    )
  }
}

/** `inspect` gets a function that reads a file on a host. */
async function typeFirstDay(
  shape: FirstDayShape,
  steps: readonly Step[],
  inspect: (read: (host: string, path: string) => string) => void,
): Promise<void> {
  const [here, folder] = [process.cwd(), mkdtempSync(join(tmpdir(), 'quorate-first-day-'))]
  await run(['init', join(folder, 'my-lab'), ...replaceServerOption(serverInitOptions(shape)).split(' ')])
  const rendering = await renderFinalLab(folder, steps)
  const lab = await startSimulatedLab({ rendering, folder: join(folder, 'hosts'), pace: 40 })
  const leave = enter(lab, rendering)
  try {
    installNodes(lab, rendering)
    if (rendering.quorumDevice !== undefined) resetQuorumDevice(lab)
    const key = join(folder, 'key')
    writeFileSync(key, lab.privateKey, { mode: 0o600 })
    const logIn = (words: readonly string[]) =>
      ['deploy', 'peer', 'status'].includes(words[0] ?? '') ? [...words, '--identity', key] : words
    process.chdir(join(folder, 'my-lab'))
    const workstation: FirstDayWorkstation = {
      quorate: (words, exit) => run(logIn(words), exit),
      shell,
      async fingerprint(host) {
        const address = rendering.hosts[host]?.way.addresses[0] ?? host
        const line = lab.knownHosts.split('\n').find((each) => each.startsWith(`${address} `))
        return sshKeyFingerprint(Buffer.from(line?.split(' ')[2] ?? '', 'base64'))
      },
    }
    const review = steps.findIndex(({ task }) => task === firstDayTasks.deploy)
    await typeSteps(steps.slice(0, review), workstation)
    const headline = /a comment.* that starts with "(.+?)"/.exec(readPage(pullRequestPage))?.[1]
    assert.match(await run(['comment', '--dry-run', '--base', 'main']), `# ${headline} `)
    await typeSteps(steps.slice(review), workstation)
    assert.ok(existsSync(join(lab.folder('pve1'), 'run/guests/110')), 'the container is running')
    inspect((host, path) => readFileSync(join(lab.folder(host), path), 'utf8'))
  } finally {
    leave()
    process.chdir(here)
    await lab.close('permanently')
    removeHostFolders(folder)
  }
}

const container = 'etc/pve/nodes/pve1/lxc/110.conf'
const lanNic = /^net0: .*bridge=vmbr0,gw=192\.168\.1\.1,.*ip=192\.168\.1\.20\/24/m
const threeNodes = /name: pve1[^]*name: pve2[^]*name: pve3/

const missing = ['perl', 'openssl'].filter((name) => spawnSync('/bin/sh', ['-c', `command -v ${name}`]).status !== 0)
const firstDay = (name: string, body: () => Promise<void>) =>
  missing.length === 0 ? test(name, body) : test.skip(`${name} (no ${missing.join(' and ')} here)`, body)

firstDay('one node gets a container, and keeps it while the lab grows to three nodes', () =>
  typeFirstDay('One node', [...firstDaySteps('One node'), ...growthSteps], (read) => {
    assert.match(read('pve3', container), lanNic)
    assert.match(read('pve3', 'etc/pve/corosync.conf'), threeNodes)
  }),
)

firstDay('two nodes and a quorum device become a cluster with a container', () =>
  typeFirstDay('Two nodes', firstDaySteps('Two nodes'), (read) => {
    assert.match(read('pve2', container), lanNic)
    assert.match(read('pve2', 'etc/pve/corosync.conf'), 'host: 192.168.1.53')
    assert.ok(read('pi', 'etc/corosync/qnetd/nssdb/cluster-my-lab.crt'))
  }),
)

const tunnelSteps = impliedSteps(
  'Let the runner reach the nodes',
  `cat >lab/services/wireguard.yaml <<'END'\n${useOwnValues(listYamlBlocks(workflowsPage)[0]!)}END`,
  ...mergeLines,
  'quorate peer runner --out ../runner-vpn',
)

firstDay('three nodes on a LAN become a cluster with a container, and a tunnel for the runner', () =>
  typeFirstDay('Three nodes', [...firstDaySteps('Three nodes'), ...tunnelSteps], (read) => {
    const profile = readFileSync('../runner-vpn/pve1.conf', 'utf8')
    assert.match(profile, 'Endpoint = home.my-lab.alt:51801')
    assert.match(profile, '192.168.1.11/32, 192.168.1.12/31')
    assert.match(read('pve3', container), lanNic)
    assert.match(read('pve3', 'etc/pve/corosync.conf'), threeNodes)
  }),
)

firstDay('three rented servers become a cluster with a container', () =>
  typeFirstDay('Rented', firstDaySteps('Rented'), (read) => {
    assert.match(read('pve3', container), /^net0: .*bridge=vmbr1,gw=10\.1\.0\.1,.*ip=10\.1\.0\.20\/24/m)
    assert.match(read('pve3', 'etc/pve/corosync.conf'), threeNodes)
  }),
)

test.run()
