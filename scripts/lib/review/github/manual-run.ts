/** Translates the options that a refusal suggests into the inputs of a manual run of deploy.yml. Pure. */
import type { DeployOutcome } from '../../engine/outcome.ts'
import type { Failure } from '../../failure.ts'
import { codeSpan, truncatedSpan } from '../markdown/markdown.ts'
import { unique } from '../../../../renderers/shared/collections.ts'
import { encodeHostPathArgument } from '../../hosts/host-path.ts'

export const manualRunInputNames = ['at', 'adopt', 'override', 'without'] as const

/** The inputs that are set. Their values are untrusted text. */
export type ManualRunInputs = Readonly<Partial<Record<(typeof manualRunInputNames)[number], string>>>

/** Empty if no input answers this failure. `commit` is the hash that was being deployed. */
export function findAnsweringInputs(
  { code, suggests }: Failure,
  outcome: DeployOutcome,
  commit: string,
): ManualRunInputs {
  if (code === 'unmanaged-files') return { adopt: commit }
  if (code === 'deployment-held' || code === 'hosts-ahead') return { at: commit }

  const files = suggests?.override?.map(encodeHostPathArgument) ?? []
  const down = suggests?.without?.filter((host) => Object.hasOwn(outcome.hosts, host)) ?? []
  return mergeManualRunInputs([{ override: files.join(' '), without: down.join(' ') }])
}

/** Joins the lists of files and hosts. Of several commits, the last one counts. */
export function mergeManualRunInputs(all: readonly ManualRunInputs[]): ManualRunInputs {
  const entries = manualRunInputNames.map((name) => {
    const words = all.flatMap((inputs) => inputs[name]?.match(/\S+/g) ?? [])
    return [name, (name === 'at' || name === 'adopt' ? words.slice(-1) : unique(words)).join(' ')] as const
  })
  return Object.fromEntries(entries.filter(([, value]) => value !== ''))
}

/** For example: run the workflow "deploy" manually, with `at` set to `9e8d7c6`. */
export function manualRunMarkdown(inputs: ManualRunInputs): string {
  const settings = Object.entries(inputs).map(
    ([name, value]) => `${codeSpan(name)} set to ${truncatedSpan(value, 1500)}`,
  )
  return `run the workflow "deploy" manually, with ${settings.join(' and ')}`
}
