/** The manual's commands from "quorate init" to a running container, for each shape of lab that it describes. */
import * as assert from 'uvu/assert'
import { firstDayTasks, readPage, testedElsewhere } from './manual.ts'
import { stepsOf, type Step } from './typing.ts'

/** The start of a row in the table of docs/getting-started.md, or "Rented" for the page's own init command. */
export type FirstDayShape = 'One node' | 'Two nodes' | 'Three nodes' | 'Rented'

/** Runs commands on the user's workstation. */
export interface FirstDayWorkstation {
  quorate(words: readonly string[], exit: number): Promise<unknown>
  shell(line: string): void
  /** The fingerprint that the console of this node or quorum device shows. */
  fingerprint(host: string): Promise<string>
}

const page = readPage('docs/getting-started.md')

export function initOptions(shape: FirstDayShape): string {
  const pattern = shape === 'Rented' ? /quorate init \S+ (.+)$/m : new RegExp(`^\\| ${shape}.*\\| \`(.+)\` +\\|$`, 'm')
  const [, options] = pattern.exec(page) ?? []
  assert.ok(options, `docs/getting-started.md has no options for "${shape}"`)
  return options
}

/** The commands after "init", with the changes that the page's text describes for this shape. */
export function firstDaySteps(shape: FirstDayShape): readonly Step[] {
  const hosts = [...initOptions(shape).matchAll(/(\w+)=|@(\S+)/g)].map(([, node, device]) => node ?? device)
  const pins = hosts.map((host) => `${host}=SHA256:…`).join(' ')
  return stepsOf(page)
    .filter(({ task, line }) => task !== 'Create the repository' && testedElsewhere[line] === undefined)
    .map((step) => ({
      ...step,
      line: step.line.replace(/pve1=SHA256.*/, pins),
      exit: shape !== 'Rented' && step.line.endsWith(' deploy') ? 0 : step.exit,
    }))
}

export const growthSteps = stepsOf(readPage('docs/nodes.md')).filter(({ task }) => task === firstDayTasks.growth)

export async function typeSteps(steps: readonly Step[], workstation: FirstDayWorkstation): Promise<void> {
  assert.ok(steps.length > 0)
  const fillPin = async (word: string) => {
    const [, host] = /^(.+)=SHA256:…$/.exec(word) ?? []
    return host === undefined ? word : `${host}=${await workstation.fingerprint(host)}`
  }
  for (const { line, exit } of steps) {
    const [, words] = /^npx --no-install quorate (.*)$/.exec(line) ?? []
    if (words === undefined) workstation.shell(line)
    else await workstation.quorate(await Promise.all(words.split(' ').map(fillPin)), exit)
  }
}
