/** Runs every command in the documentation on simulated hosts, and checks that each does what the text says. */
import { execFile, execFileSync, spawnSync } from 'node:child_process'
import { appendFileSync, mkdirSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderLabOrThrow } from '../../scripts/lib/bundle/load-lab.ts'
import type { LabRendering } from '../../scripts/lib/bundle/rendering.ts'
import { loadServiceRenderers } from '../../scripts/lib/definition/load-renderers.ts'
import { startSimulatedLab, type SimulatedLab } from '../../scripts/lib/simulator/lab.ts'
import { repositoryRoot } from '../conventions/source-tree.ts'
import { createTempFolder } from '../tools/folders.ts'
import { firstDayTasks, readPage, testedElsewhere, typedPages } from './manual.ts'
import { enter, quorate, startAgent, stepsOf, withKeys } from './typing.ts'

const steps = typedPages
  .flatMap((page) => stepsOf(readPage(page)))
  .filter(({ task }) => !Object.values(firstDayTasks).includes(task))

/** Renders a lab with every host that the tasks mention, including the node that is added later. */
async function wholeLab(folder: string): Promise<LabRendering> {
  const nodes = ['pve1=198.51.100.11/24', 'pve2=203.0.113.12/24', 'pve3=192.0.2.13/24', 'pve4=198.51.100.14/24']
  const whole = join(folder, 'whole')
  await quorate(['init', whole, '--name', 'my-lab', ...nodes.flatMap((node) => ['--node', node])])
  for (const { task, line } of steps)
    if (task !== 'Add a node' && line.startsWith('cat ')) execFileSync('bash', ['-euc', line], { cwd: whole })
  const quiet = { note: () => {}, colour: false, warnings: false }
  return await renderLabOrThrow(join(whole, 'lab'), repositoryRoot, await loadServiceRenderers(repositoryRoot), quiet)
}

/** The setup to run before each task. */
const before: Readonly<Record<string, (lab: SimulatedLab) => void>> = {
  // The files that the installer leaves.
  Deploy: (lab) => {
    for (const [host, address] of [
      ['pve1', '198.51.100.11'],
      ['pve2', '203.0.113.12'],
      ['pve3', '192.0.2.13'],
    ] as const) {
      const gateway = address.replace(/\d+$/, '1')
      const bridge = `auto vmbr0\niface vmbr0 inet static\n\taddress ${address}/24\n\tgateway ${gateway}\n\tbridge-ports eno1\n\tbridge-stp off\n\tbridge-fd 0\n`
      mkdirSync(join(lab.folder(host), 'etc/network'), { recursive: true })
      writeFileSync(
        join(lab.folder(host), 'etc/network/interfaces'),
        `auto lo\niface lo inet loopback\n\niface eno1 inet manual\n\n${bridge}`,
      )
    }
  },
  'A file was edited on a host': (lab) =>
    appendFileSync(join(lab.folder('pve2'), 'etc/tinc/cluster/tinc.conf'), '# mine\n'),
}

/** Runs a shell command. A command meant for a host runs in that host's folder. */
function inShell(line: string, lab: SimulatedLab): void {
  const [, folder] = /^cd (\S+)$/.exec(line) ?? []
  if (folder !== undefined) return process.chdir(folder)
  const [, host = '', path = ''] = /^ssh root@(\w+) rm (\/\S+)$/.exec(line) ?? []
  if (host !== '') return rmSync(join(lab.folder(host), path))
  const who = { GIT_AUTHOR_NAME: 'you', GIT_AUTHOR_EMAIL: 'you@localhost' }
  const committer = { GIT_COMMITTER_NAME: 'you', GIT_COMMITTER_EMAIL: 'you@localhost' }
  execFileSync('bash', ['-euc', line], { env: { ...process.env, ...who, ...committer }, stdio: 'pipe' })
}

/** Runs the manual's "ssh -J" with OpenSSH. Every name resolves to loopback, except the guest, which the simulated node connects to. */
async function logInThroughNode(
  line: string,
  folder: string,
  lab: SimulatedLab,
  { hosts }: LabRendering,
): Promise<void> {
  const [, nodeAddress = '', guestAddress = ''] = /^ssh -J root@(\S+) root@(\S+)$/.exec(line) ?? []
  const node = Object.values(hosts).find(({ way }) => way.addresses.includes(nodeAddress))
  assert.ok(node, `no node has the address in: ${line}`)
  const config = join(folder, 'ssh_config')
  const lines = [
    `Host ${nodeAddress}`,
    `Port ${lab.node(node.host).port}`,
    `Host * !${guestAddress}`,
    'HostName 127.0.0.1',
    'Host *',
    'BatchMode yes',
    'StrictHostKeyChecking no',
    'UserKnownHostsFile /dev/null',
  ]
  writeFileSync(config, `${lines.join('\n')}\n`)
  await promisify(execFile)('ssh', ['-F', config, '-n', ...line.split(' ').slice(1), 'true'], { timeout: 60_000 })
}

const name = 'every command in the manual exits with the documented code'
const hasAgent = spawnSync('/bin/sh', ['-c', 'command -v ssh-agent && command -v ssh-add']).status === 0
const typed = async () => {
  const folder = createTempFolder()
  const here = process.cwd()
  const variablesBefore = ['SSH_AUTH_SOCK', 'XDG_CONFIG_HOME'].map((key) => [key, process.env[key]] as const)
  const rendering = await wholeLab(folder)
  const lab = await startSimulatedLab({ rendering, folder: join(folder, 'hosts'), pace: 40 })
  const agent = await startAgent(folder, lab.privateKey)
  const leave = enter(lab, rendering)
  try {
    process.env['SSH_AUTH_SOCK'] = agent.socket
    process.env['XDG_CONFIG_HOME'] = join(folder, 'config')
    mkdirSync(join(folder, 'quorate'))
    process.chdir(join(folder, 'quorate'))
    let task = ''
    for (const step of steps) {
      if (step.task !== task) before[step.task]?.(lab)
      task = step.task
      if (testedElsewhere[step.line] !== undefined) continue
      const line = withKeys(step.line, lab, rendering)
      const [, words] = /^npx --no-install quorate (.*)$/.exec(line) ?? []
      if (line.startsWith('ssh -J ')) await logInThroughNode(line, folder, lab, rendering)
      else if (words === undefined) inShell(line, lab)
      else {
        const { exit, said } = await quorate(words.split(' '))
        assert.is(exit, step.exit, `${task}: ${line}\n${said}`)
      }
    }
  } finally {
    leave()
    process.chdir(here)
    for (const [key, value] of variablesBefore)
      if (value === undefined) delete process.env[key]
      else process.env[key] = value
    agent.end()
    await lab.close()
  }
}
if (hasAgent) test(name, typed)
else test.skip(`${name} (no ssh-agent here: apt-get install openssh-client)`, typed)

test.run()
