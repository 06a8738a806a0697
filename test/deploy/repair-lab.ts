/** Items on the containers of the pool lab, whose health depends on the files of any host. */
import * as assert from 'uvu/assert'
import type { PoolBench } from './destruction/pool-lab.ts'

const shell = (script: string) => ['sh', '-c', `cd $QUORATE_ROOT && ${script}`]

/** A shell condition. It fails while the host has /load and the item has the file "bad" there. */
export const works = (item: string, host = '.') => {
  const root = host === '.' ? host : `../${host}`
  return `{ test ! -e ${root}/load || ! grep -q bad ${root}/etc/${item}.conf; }`
}

interface Item {
  readonly hosts: readonly string[]
  /** Shell conditions. By default, the item only needs its own file. */
  readonly probe?: string
  readonly onChange?: string
  readonly minimum?: number
  readonly layer?: string
}

/** Every item gets a file with this content. */
export function itemFiles(items: Readonly<Record<string, Item>>, content: string): Record<string, string> {
  const entries = Object.entries(items).map(([name, { probe = works(name), onChange = 'true', ...keys }]) => {
    const probes = [{ title: 'it answers', withinSeconds: 0, run: shell(`test ! -e broken && ${probe}`) }]
    return [
      name,
      { ...keys, soak: 0, files: [`/etc/${name}.conf`], onChange: [{ run: shell(onChange) }], probe: probes },
    ] as const
  })
  return {
    'services/custom.yaml': JSON.stringify(Object.fromEntries(entries)),
    ...Object.fromEntries(entries.map(([name]) => [`files/all/etc/${name}.conf`, `${content}\n`])),
  }
}

export async function commitAndDeploy(bench: PoolBench, files: Readonly<Record<string, string | null>>, exit = 0) {
  await bench.commit(files)
  const outcome = await bench.deploy()
  assert.is(outcome.exit, exit, `${outcome.printed}\n${JSON.stringify(outcome.failure)}`)
  return outcome
}

export function readItem(bench: PoolBench, item: string): string {
  return ['cache1', 'cache2'].map((host) => bench.read(host, `etc/${item}.conf`).trim()).join()
}
