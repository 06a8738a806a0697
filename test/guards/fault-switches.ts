/**
 * Compiles every fault into the bundled code, behind a switch, so that one process can try many faults and no source file is written. The switches are
 * files, because the host script runs in other processes.
 */
import { appendFileSync, chmodSync, existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join, relative } from 'node:path'
import type { Plugin } from 'esbuild'
import { textFile, withoutComments } from '../../scripts/build/text-files.js'
import { repositoryRoot } from '../conventions/source-tree.ts'

/** Skips the statement or shell command that starts at `at`, or replaces the TypeScript expression from `at` to `end`. */
export interface PlantedFault {
  readonly file: string
  readonly at: number
  readonly replace?: { readonly end: number; readonly instead: string }
}

export interface FaultSwitches {
  readonly plugin: Plugin
  /** Runs `action` with the fault of that index switched on, or with none. Also returns the indexes of the faults whose code was reached. */
  during<Result>(planted: number | null, action: () => Promise<Result>): Promise<readonly [Result, readonly number[]]>
}

/** The shell function for the switches is inserted before this one, which every form of the host script contains. */
const refuseDefinition = /^(?=refuse\(\) \{)/m

/** `folder` is empty and holds the switches. */
export function createFaultSwitches(faults: readonly PlantedFault[], folder: string): FaultSwitches {
  const reached = join(folder, 'reached')
  const switchPath = (index: number | string | null) => join(folder, `planted-${index}`)
  writeFileSync(reached, '')
  // Some tests run the host script as another user.
  chmodSync(folder, 0o755)
  chmodSync(reached, 0o666)
  const isPlanted = (index: number) => {
    appendFileSync(reached, `${index}\n`)
    return existsSync(switchPath(index))
  }
  Object.assign(globalThis, { isPlanted })
  const shellSwitch = `unless_planted() { echo "$1" 2>/dev/null >>"${reached}"; [ ! -e "${switchPath('$1')}" ] || return 0; shift; "$@"; }\n`
  return {
    plugin: {
      name: 'fault-switches',
      setup: ({ onLoad }) =>
        onLoad({ filter: /\.(ts|sh)$/ }, ({ path }) => {
          const file = relative(repositoryRoot, path)
          const original = readFileSync(path, 'utf8')
          const source = withSwitches(original, file, faults)
          if (source === original && !refuseDefinition.test(source)) return null
          if (file.endsWith('.ts')) return { contents: source, loader: 'ts' }
          const text = withoutComments(source).replace(refuseDefinition, () => shellSwitch)
          return { contents: `export default ${JSON.stringify({ ...textFile(path), text })}` }
        }),
    },
    async during(planted, action) {
      writeFileSync(reached, '')
      writeFileSync(switchPath(planted), '')
      const result = await action().finally(() => rmSync(switchPath(planted)))
      return [result, [...new Set(readFileSync(reached, 'utf8').match(/\d+/g))].map(Number)]
    },
  }
}

function withSwitches(source: string, file: string, faults: readonly PlantedFault[]): string {
  const insertions = faults.flatMap((fault, index): readonly (readonly [number, string])[] => {
    const { at, replace } = fault
    if (fault.file !== file) return []
    if (file.endsWith('.sh')) return [[at, `unless_planted ${index} `]]
    if (replace === undefined) return [[at, `if (isPlanted(${index})); else `]]
    return [
      [at, `(isPlanted(${index}) ? (${replace.instead}) : (`],
      [replace.end, '))'],
    ]
  })
  return insertions
    .toSorted(([a], [b]) => b - a)
    .reduce((text, [at, inserted]) => text.slice(0, at) + inserted + text.slice(at), source)
}
