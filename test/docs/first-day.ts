/** The manual's commands from "quorate init" to a running container, for each shape of lab that it describes. */
import * as assert from 'uvu/assert'
import { firstDayTasks, firstLabPage, pullRequestPage, readPage, rentedPage, testedElsewhere } from './manual.ts'
import { stepsOf, type Step } from './typing.ts'

/** "One node" and "Two nodes" are rows of the table in docs/start/first-lab.md. The others have an init command. */
export type FirstDayShape = 'One node' | 'Two nodes' | 'Three nodes' | 'Rented'

/** Runs commands on the user's workstation. */
export interface FirstDayWorkstation {
  quorate(words: readonly string[], exit: number): Promise<unknown>
  shell(line: string): void
  /** The fingerprint that the console of this node or quorum device shows. */
  fingerprint(host: string): Promise<string>
}

/** The options of "init" as the manual has them. They need running servers. */
export function serverInitOptions(shape: FirstDayShape): string {
  const page = shape === 'Rented' ? rentedPage : firstLabPage
  const hasCommand = shape === 'Rented' || shape === 'Three nodes'
  const pattern = hasCommand ? /^quorate init \S+ (.+)$/m : new RegExp(`^\\| ${shape}.*\\| \`(.+)\` +\\|$`, 'm')
  const [, options] = pattern.exec(readPage(page)) ?? []
  assert.ok(options, `${page} has no options for "${shape}"`)
  return options
}

/** The options that describe the same servers without logging in to them, and that leave their package sources alone. */
export function initOptions(shape: FirstDayShape): string {
  return replaceServerOption(serverInitOptions(shape)).replace(/--repository \S+ /, '')
}

/** Simulated hosts are made from a lab, and do not report their routes, so "init --server" cannot read them. */
export function replaceServerOption(line: string): string {
  return line.replace(/--server((?: [\d.]+)+)/, (_, addresses: string) => {
    const nodes = addresses
      .trim()
      .split(' ')
      .map((address, index) => `pve${index + 1}=${address}/24`)
    return `--port nic0 --node ${nodes.join(' ')}`
  })
}

export function readSection(page: string, heading: string): readonly Step[] {
  const steps = stepsOf(readPage(page)).filter(({ task }) => task === heading)
  assert.ok(steps.length > 0, `${page} has no commands under "${heading}"`)
  return steps
}

/** Commands for what the manual says in words, or leaves to GitHub. */
export function impliedSteps(task: string, ...lines: readonly string[]): readonly Step[] {
  return lines.map((line) => ({ task, host: null, line, exit: 0 }))
}

/** The effect of "merge the change" on the edits in the working tree. */
export const mergeLines = ['git add -A', "git commit -m 'Merge the change'", 'quorate deploy --apply']

/** The commands that commit the example container to a branch. */
export const pullRequestSteps = [
  ...impliedSteps(firstDayTasks.container, "perl -pi -e 's/^# // if /^# title/../^# create/' lab/guests/wiki.yaml"),
  ...readSection(pullRequestPage, firstDayTasks.container),
]

/** The squash merge of that branch, which is GitHub's part, and the page's deployment after it. */
export const mergeSteps = impliedSteps(
  firstDayTasks.container,
  'git merge --squash wiki',
  "git commit -m 'Add the wiki'",
  ...readSection(pullRequestPage, firstDayTasks.merge).map(({ line }) => line),
)

/** The commands between "init" and the first pull request, with the hosts of this shape. */
export function preparationSteps(shape: FirstDayShape): readonly Step[] {
  const hosts = [...initOptions(shape).matchAll(/(\w+)=|@(\S+)/g)].map(([, node, device]) => node ?? device)
  const pins = hosts.map((host) => `${host}=SHA256:…`).join(' ')
  return stepsOf(readPage(firstLabPage))
    .filter(({ task }) => task !== firstDayTasks.init)
    .filter(({ line }) => testedElsewhere[line] === undefined)
    .map((step) => ({ ...step, line: step.line.replace(/pve1=SHA256.*/, pins) }))
}

/** The commands after "init --node". */
export function firstDaySteps(shape: FirstDayShape): readonly Step[] {
  const deployment = readSection(shape === 'Rented' ? rentedPage : pullRequestPage, firstDayTasks.deploy)
  return [...preparationSteps(shape), ...pullRequestSteps, ...deployment, ...mergeSteps]
}

/** The commands after "init --server", which has pinned the host keys of the nodes, but not that of a quorum device. */
export function stepsAfterServerInit(shape: FirstDayShape): readonly Step[] {
  return firstDaySteps(shape).flatMap((step) => {
    if (step.task !== 'Pin the SSH host keys') return [step]
    // The device's pin is optional, so "quorate trust" already succeeds.
    return shape === 'Two nodes' ? [{ ...step, exit: 0 }] : []
  })
}

/** Pins the host keys as "init --server" does, for a test that cannot use that option. */
export const pinNodesSteps = impliedSteps(firstDayTasks.init, 'quorate trust pve1=SHA256:… pve2=SHA256:… pve3=SHA256:…')

export const growthSteps = readSection('docs/operate/nodes.md', firstDayTasks.growth)

export async function typeSteps(steps: readonly Step[], workstation: FirstDayWorkstation): Promise<void> {
  assert.ok(steps.length > 0)
  const fillPin = async (word: string) => {
    const [, host] = /^(.+)=SHA256:…$/.exec(word) ?? []
    return host === undefined ? word : `${host}=${await workstation.fingerprint(host)}`
  }
  for (const { line, exit } of steps) {
    const [, words] = /^quorate (.*)$/.exec(line) ?? []
    if (words === undefined) workstation.shell(line)
    else await workstation.quorate(await Promise.all(words.split(' ').map(fillPin)), exit)
  }
}
