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
import {
  impliedSteps,
  initOptions,
  mergeLines,
  mergeSteps,
  preparationSteps,
  pullRequestSteps,
  readSection,
  replaceServerOption,
} from './first-day.ts'
import {
  firstDayTasks,
  firstLabPage,
  pullRequestPage,
  readPage,
  rentedPage,
  repairPage,
  testedElsewhere,
} from './manual.ts'
import { typedPages } from './documents.ts'
import { enter, quorate, startAgent, stepsOf, withKeys, type Step } from './typing.ts'

interface Walkthrough {
  readonly steps: readonly Step[]
  /** The options of "init" for every node, including the one that is added later. */
  readonly allNodes: string
  /** The setup to run before each task. */
  readonly before: Readonly<Record<string, (lab: SimulatedLab) => void>>
}

/** The repairs need a file to edit on a host, and a harmless commit to roll back. */
const sysctlSteps = [20, 10].flatMap((value) =>
  impliedSteps(
    'Prepare the repairs',
    `cat >lab/services/sysctl.yaml <<'END'\nvalues: { nodes: { vm.swappiness: ${value} } }\nEND`,
    ...mergeLines,
  ),
)

function listLanSteps(page: string): readonly Step[] {
  const steps = stepsOf(readPage(page)).filter(({ task }) => task !== firstDayTasks.growth)
  if (page === repairPage) return [...sysctlSteps, ...steps]
  // The guides need a cluster, so this is the order without GitHub. first-day.test.ts has the review first.
  if (page === firstLabPage) return [...steps, ...readSection(pullRequestPage, firstDayTasks.deploy)]
  if (page !== pullRequestPage) return steps
  const typedTasks = [firstDayTasks.container, firstDayTasks.deploy, firstDayTasks.merge]
  const others = steps.filter(({ task }) => !typedTasks.includes(task))
  return [...pullRequestSteps, ...impliedSteps(firstDayTasks.container, 'git switch main'), ...mergeSteps, ...others]
}

/** The page on rented servers leaves these steps to the guide on HTTPS. */
const certificateSteps = impliedSteps(
  'Publish a service',
  `cat >lab/services/acme.yaml <<'END'
email: admin@example.com
agreeToTerms: true
certificates: { wiki: { names: [wiki.example.com] } }
END`,
  'quorate secrets keygen',
  'quorate secrets generate acme.account',
)

/** The page refers to the first lab for the steps after "init", and says to merge each section that writes a file. */
function listRentedSteps(): readonly Step[] {
  const sections = Map.groupBy(stepsOf(readPage(rentedPage)), ({ task }) => task)
  return [...sections].flatMap(([task, steps]) => {
    if (task === firstDayTasks.init)
      return [...steps, ...impliedSteps(task, 'cd ../my-lab'), ...preparationSteps('Rented')]
    if (task === 'Publish a service') return [...steps, ...certificateSteps, ...impliedSteps(task, ...mergeLines)]
    return steps.some(({ line }) => line.startsWith('cat ')) ? [...steps, ...impliedSteps(task, ...mergeLines)] : steps
  })
}

const walkthroughs: Readonly<Record<string, Walkthrough>> = {
  'a LAN': {
    steps: typedPages.flatMap(listLanSteps),
    allNodes: `${initOptions('Three nodes')} pve4=192.168.1.14/24`,
    before: {
      [firstDayTasks.deploy]: (lab) => installNodes(lab, initOptions('Three nodes')),
      'A file was edited on a host': (lab) =>
        appendFileSync(join(lab.folder('pve2'), 'etc/sysctl.d/zz-quorate.conf'), '# mine\n'),
    },
  },
  'rented servers': {
    steps: listRentedSteps(),
    allNodes: `${initOptions('Rented')} pve4=198.51.100.14/24`,
    before: { [firstDayTasks.deploy]: (lab) => installNodes(lab, initOptions('Rented')) },
  },
}

/** Renders a lab with every host that the tasks mention. */
async function wholeLab(folder: string, { steps, allNodes }: Walkthrough): Promise<LabRendering> {
  const whole = join(folder, 'whole')
  await quorate(['init', whole, '--name', 'my-lab', ...allNodes.split(' ')])
  for (const { task, line } of steps)
    if (task !== 'Add a node' && /^(?:cat|perl) /.test(line)) execFileSync('bash', ['-euc', line], { cwd: whole })
  const quiet = { note: () => {}, colour: false, warnings: false }
  return await renderLabOrThrow(join(whole, 'lab'), repositoryRoot, await loadServiceRenderers(repositoryRoot), quiet)
}

/** Writes the installer's network configuration on the nodes that these options of "init" name. */
function installNodes(lab: SimulatedLab, options: string): void {
  for (const [, host = '', address = ''] of options.matchAll(/(\w+)=([\d.]+)/g)) {
    const gateway = address.replace(/\d+$/, '1')
    const bridge = `auto vmbr0\niface vmbr0 inet static\n\taddress ${address}/24\n\tgateway ${gateway}\n\tbridge-ports nic0\n\tbridge-stp off\n\tbridge-fd 0\n`
    mkdirSync(join(lab.folder(host), 'etc/network'), { recursive: true })
    writeFileSync(
      join(lab.folder(host), 'etc/network/interfaces'),
      `auto lo\niface lo inet loopback\n\niface nic0 inet manual\n\n${bridge}`,
    )
  }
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

async function typeWalkthrough(walkthrough: Walkthrough): Promise<void> {
  const { steps, before } = walkthrough
  const folder = createTempFolder()
  const here = process.cwd()
  const variablesBefore = ['SSH_AUTH_SOCK', 'XDG_CONFIG_HOME'].map((key) => [key, process.env[key]] as const)
  const rendering = await wholeLab(folder, walkthrough)
  const lab = await startSimulatedLab({ rendering, folder: join(folder, 'hosts'), pace: 40 })
  const agent = await startAgent(folder, lab.privateKey)
  const leave = enter(lab, rendering)
  try {
    for (const { host, kind } of Object.values(rendering.hosts))
      if (kind === 'node') writeFileSync(join(lab.folder(host), 'etc/os-release'), 'VERSION_CODENAME=trixie\n')
    process.env['SSH_AUTH_SOCK'] = agent.socket
    process.env['XDG_CONFIG_HOME'] = join(folder, 'config')
    mkdirSync(join(folder, 'quorate'))
    process.chdir(join(folder, 'quorate'))
    let task = ''
    for (const step of steps) {
      if (step.task !== task) before[step.task]?.(lab)
      task = step.task
      if (testedElsewhere[step.line] !== undefined) continue
      const line = withKeys(replaceServerOption(step.line), lab, rendering)
      const [, words] = /^quorate (.*)$/.exec(line) ?? []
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

const hasTools =
  spawnSync('/bin/sh', ['-c', 'command -v ssh-agent && command -v ssh-add && command -v perl']).status === 0
for (const [shape, walkthrough] of Object.entries(walkthroughs)) {
  const name = `every command in the manual for ${shape} exits with the documented code`
  const run = () => typeWalkthrough(walkthrough)
  if (hasTools) test(name, run)
  else test.skip(`${name} (no ssh-agent or perl here: apt-get install openssh-client perl)`, run)
}

test.run()
