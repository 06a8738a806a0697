/**
 * Runs the commands of docs/repair/lost-node-or-lab.md on three servers that lose quorum, one of which fails permanently.
 * The servers are rented, so that they have a VPN. test/proxmox/rebuild-three-nodes.test.ts runs the page's rebuild.
 */
import { execFileSync, spawnSync } from 'node:child_process'
import { globSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { generateIdentity, identityToRecipient } from 'age-encryption'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderLabOrThrow } from '../../scripts/lib/bundle/load-lab.ts'
import type { LabRendering } from '../../scripts/lib/bundle/rendering.ts'
import { loadServiceRenderers } from '../../scripts/lib/definition/load-renderers.ts'
import { parseKnownHosts } from '../../scripts/lib/ssh/known-hosts.ts'
import { startSimulatedLab, type SimulatedLab } from '../../scripts/lib/simulator/lab.ts'
import { assertContract } from '../contracts/contract.ts'
import { repositoryRoot } from '../conventions/source-tree.ts'
import { removeHostFolders } from '../deployment/remove-hosts.ts'
import { enter, quorate, startAgent, stepsOf, withKeys } from './typing.ts'
import { createSshConnector } from '../../scripts/lib/ssh/connector.ts'

const steps = stepsOf(readFileSync(join(repositoryRoot, 'docs/repair/lost-node-or-lab.md'), 'utf8'))
const who = { GIT_AUTHOR_NAME: 'you', GIT_AUTHOR_EMAIL: 'you@localhost' }
const committer = { GIT_COMMITTER_NAME: 'you', GIT_COMMITTER_EMAIL: 'you@localhost' }

/** An operator's workstation: a clone of the lab, and the simulated servers at its addresses. */
interface Desk {
  /** The root of all test files. */
  readonly folder: string
  readonly rendering: LabRendering
  readonly lab: SimulatedLab
  /** Runs a command as root on a host, and returns its output and exit code. */
  on(
    host: string,
    line: string,
  ): Promise<{ readonly exit: number | null; readonly stdout: string; readonly stderr: string }>
}

/** Runs the commands under the heading that starts with `heading`. */
async function typed(heading: string, desk: Desk): Promise<void> {
  const all = steps.filter(({ task }) => task.startsWith(heading))
  assert.ok(all.length > 0, `nothing is typed under "${heading}"`)
  for (const { host, line: written, exit } of all) {
    const line = withKeys(written, desk.lab, desk.rendering)
    const [, words] = /^quorate (.*)$/.exec(line) ?? []
    if (host !== null) {
      const ended = await desk.on(host, line)
      assert.is(ended.exit, exit, `on ${host}: ${line}\n${ended.stdout}${ended.stderr}`)
    } else if (words === undefined) inShell(line, desk.folder)
    else {
      const ended = await quorate(words.split(' '))
      assert.is(ended.exit, exit, `${line}\n${ended.said}`)
    }
  }
}

function inShell(line: string, folder: string): void {
  const own = { HOME: join(folder, 'home'), PATH: `${folder}/bin:${process.env['PATH']}` }
  execFileSync('bash', ['-euo', 'pipefail', '-c', line], {
    stdio: 'pipe',
    env: { ...process.env, ...who, ...committer, ...own },
  })
}

/** A replacement for age(1), which may not be installed. Supports -d -i IDENTITY FILE. */
const age = `#!/usr/bin/env node
const { readFileSync } = require('node:fs')
const [mode, option, identity, file] = process.argv.slice(2)
if (mode !== '-d' || option !== '-i') process.exit(2)
import(${JSON.stringify(createRequire(import.meta.url).resolve('age-encryption'))}).then(async ({ Decrypter }) => {
  const decrypter = new Decrypter()
  decrypter.addIdentity(readFileSync(identity, 'utf8').trim())
  process.stdout.write(await decrypter.decrypt(readFileSync(file)))
})
`

async function rendered(): Promise<LabRendering> {
  const quiet = { note: () => {}, colour: false, warnings: false }
  return await renderLabOrThrow('lab', '.', await loadServiceRenderers(repositoryRoot), quiet)
}

async function startDesk(folder: string, rendering: LabRendering): Promise<Desk & { close(): Promise<void> }> {
  const lab = await startSimulatedLab({ rendering, folder: join(folder, 'hosts'), pace: 20 })
  const leave = enter(lab, rendering)
  const agent = await startAgent(folder, lab.privateKey)
  const before = process.env['SSH_AUTH_SOCK']
  process.env['SSH_AUTH_SOCK'] = agent.socket
  const ways = Object.fromEntries(Object.values(rendering.hosts).map(({ host, way }) => [host, way]))
  const identity = { privateKey: lab.privateKey }
  const connect = createSshConnector({
    routes: ways,
    identity,
    knownHosts: parseKnownHosts(lab.knownHosts),
    dial: lab.dial,
  })
  return {
    folder,
    rendering,
    lab,
    async on(host, line) {
      // A simulated host's "/" is its folder.
      const there = line.replaceAll(/(^| )\//g, `$1${lab.folder(host)}/`)
      const remote = await connect(host, ways[host]!)
      return await remote.exec('sh -s', `${there}\n`, 60_000).finally(() => remote.close())
    },
    async close() {
      leave()
      if (before === undefined) delete process.env['SSH_AUTH_SOCK']
      else process.env['SSH_AUTH_SOCK'] = before
      agent.end()
      rmSync(agent.socket, { force: true })
      await lab.close()
    },
  }
}

/** Sets up three deployed servers with a guest on pve2, and a backup of each. */
async function deployed(folder: string): Promise<LabRendering> {
  const identity = await generateIdentity()
  const files = { 'bin/age': age, 'home/.config/sops/age/keys.txt': `${identity}\n` }
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, path)), { recursive: true })
    writeFileSync(join(folder, path), text, { mode: 0o755 })
  }
  const nodes = ['pve1=198.51.100.11/24', 'pve2=203.0.113.12/24', 'pve3=192.0.2.13/24']
  const told = [
    '--guests',
    'none',
    '--recipients',
    await identityToRecipient(identity),
    ...nodes.flatMap((node) => ['--node', node]),
  ]
  const { exit, said } = await quorate(['init', join(folder, 'my-lab'), ...told])
  assert.is(exit, 0, said)
  process.chdir(join(folder, 'my-lab'))
  return await rendered()
}

/** The deployment that was running when the server failed is unfinished, which does not block the replacement. */
async function diedWhileDeploying({ folder, lab, rendering }: Desk): Promise<void> {
  const [address = ''] = rendering.hosts['pve2']?.way.addresses ?? []
  inShell(`sed -i 's/203.0.113.12/${address}/' lab/nodes/pve2.yaml && git commit -qam 'Another server'`, folder)
  inShell('git update-ref refs/quorate/unfinished HEAD~1', folder)
  writeFileSync(join(folder, 'known'), lab.knownHosts)
  const words = ['replace', 'pve2', '--known-hosts', join(folder, 'known')]
  const named = await quorate(words)
  assert.is(named.exit, 0, named.said)
  assert.match(named.out, /^estimated time: about \d+ min/m)
  inShell('git update-ref -d refs/quorate/unfinished && git reset -q --hard HEAD~1', folder)
}

const name = 'the commands of docs/repair/lost-node-or-lab.md work, up to the replacement of a dead server'
const hasAgent = spawnSync('/bin/sh', ['-c', 'command -v ssh-agent && command -v ssh-add']).status === 0
const whole = async () => {
  const folder = mkdtempSync(join(tmpdir(), 'quorate-lost-'))
  const here = process.cwd()
  const open: { close(): Promise<void> }[] = []
  const started = async (rendering: LabRendering) => {
    const desk = await startDesk(folder, rendering)
    open.push(desk)
    return desk
  }
  try {
    const first = await started(await deployed(folder))
    writeFileSync('lab/known_hosts', first.lab.knownHosts)
    inShell('git add -A && git commit -qm "The lab as it begins"', folder)
    for (const words of ['deploy --apply', 'keep --to kept']) {
      const { exit, said } = await quorate(words.split(' '))
      assert.is(exit, 0, said)
    }
    const pve = (path: string) => join(first.lab.folder('pve1'), 'etc/pve', path)
    for (const id of ['110', '111'])
      writeFileSync(pve(`nodes/pve2/lxc/${id}.conf`), `hostname: guest${id}\nrootfs: local-lvm:vm-${id}-disk-0\n`)

    await typed('Diagnose', first)
    await typed('The nodes cannot reach each other', first)
    await first.lab.node('pve2').kill()
    await first.lab.node('pve3').kill()
    await first.lab.clock.sleep(30_000)
    assert.match((await first.on('pve1', 'corosync-quorumtool -s')).stdout, /^Quorate:\s+No/m)
    await typed('Too many nodes are off', first)
    assert.match((await first.on('pve1', 'corosync-quorumtool -s')).stdout, /^Quorate:\s+Yes/m)
    await first.lab.node('pve3').boot()
    await first.lab.clock.sleep(30_000)

    await open.pop()?.close()
    removeHostFolders(join(folder, 'hosts/pve2'))
    const node = readFileSync('lab/nodes/pve2.yaml', 'utf8')
    const newNode = node.replace('203.0.113.12', '203.0.113.77')
    writeFileSync('lab/nodes/pve2.yaml', newNode)
    const target = await rendered()
    writeFileSync('lab/nodes/pve2.yaml', node)
    const second = await started(target)
    await diedWhileDeploying(second)
    // The page asks for this edit if the new server has another address.
    writeFileSync('lab/nodes/pve2.yaml', newNode)
    await typed('Replace a dead node', second)
    assert.match((await second.on('pve1', 'corosync-quorumtool -s')).stdout, /^Total votes:\s+3/m)
    const again = await quorate(['replace', 'pve2', '--apply', '--json'])
    assert.is(again.exit, 0, again.said)
    const document = JSON.parse(again.out) as { readonly guests: readonly { readonly id: string }[] }
    assertContract('replace', document)
    assert.equal(
      document.guests.map(({ id }) => id),
      ['110', '111'],
    )
    await typed('Get files from a node backup', second)
    assert.is(globSync(join(folder, 'home/pve1.*/pve/corosync.conf')).length, 1)
  } finally {
    for (const each of open) await each.close()
    process.chdir(here)
    removeHostFolders(folder)
  }
}
if (hasAgent) test(name, whole)
else test.skip(`${name} (no ssh-agent here: apt-get install openssh-client)`, whole)

test.run()
