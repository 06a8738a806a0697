/** Compares the nodes' processors. A VM with "cpu: host" may crash if it migrates live to a different one. */
import type { GuestConfigSetting } from '../../../../../renderers/shared/formats/parse-guest-config.ts'
import type { PveQueryRunner } from '../../pvesh.ts'
import { queryOrFail } from '../../../hosts/command-runner.ts'

export function usesHostProcessor(settings: readonly GuestConfigSetting[]): boolean {
  return settings.some(({ key, value }) => key === 'cpu' && /(?:^|,)(?:cputype=)?(?:host|max)(?:,|$)/.test(value))
}

/** Returns null if the processors are of the same model and `to` has every feature of `from`. */
export async function queryProcessorDifference(
  commands: PveQueryRunner,
  from: string,
  to: string,
): Promise<string | null> {
  const [source, target] = [await queryProcessor(commands, from), await queryProcessor(commands, to)]
  if (source.flags.length === 0 || target.flags.length === 0)
    return `the processors of ${from} and ${to} cannot be compared`
  if (source.model !== target.model) return `${to} has a different processor (${target.name}, not ${source.name})`
  const missing = source.flags.filter((flag) => !target.flags.includes(flag))
  return missing.length === 0 ? null : `the processor of ${to} lacks ${missing.slice(0, 5).join(', ')}`
}

async function queryProcessor(commands: PveQueryRunner, node: string) {
  const text = await queryOrFail(commands, node, ['sed', '/^$/q', '/proc/cpuinfo'], 'reading /proc/cpuinfo')
  const field = (name: string) => new RegExp(String.raw`^${name}\s*: (.*)$`, 'm').exec(text)?.[1] ?? ''
  return {
    name: field('model name'),
    model: ['vendor_id', 'cpu family', 'model'].map(field).join(' '),
    flags: field('flags').match(/\S+/g) ?? ([] as string[]),
  }
}
