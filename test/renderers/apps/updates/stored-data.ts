/** Reads an application's data, and what the host has kept of it. */
import { existsSync, lstatSync, readdirSync, readFileSync, readlinkSync } from 'node:fs'
import { join } from 'node:path'
import { listContainers } from '../../../deployment/simulated-docker.ts'
import type { StepHost } from './step-host.ts'

export const store = 'var/lib/quorate-copies/shop'
export const volumePath = (name: string): string => `var/lib/docker/volumes/${name}/_data`

/** One line for `path` and for everything below it, with all that a copy must preserve. Names need not be UTF-8. */
export function describeTree({ folder }: Pick<StepHost, 'folder'>, path: string): readonly string[] {
  const top = Buffer.from(join(folder, path)).toString('latin1')
  const describe = (name: string): readonly string[] => {
    const file = Buffer.from(top + name, 'latin1')
    const stats = lstatSync(file, { throwIfNoEntry: false })
    if (stats === undefined) return []

    const head = `.${name} ${stats.mode.toString(8)}`
    if (stats.isSymbolicLink()) return [`${head} -> ${readlinkSync(file, 'latin1')}`]
    if (stats.isFile()) return [`${head} ${stats.nlink} ${stats.mtimeMs} ${readFileSync(file, 'latin1')}`]
    const names = stats.isDirectory() ? readdirSync(file, 'latin1').toSorted() : []
    return [head, ...names.flatMap((each) => describe(`${name}/${each}`))]
  }
  return describe('')
}

/** The IDs of the records, oldest first. */
export function listCopyIds({ folder }: Pick<StepHost, 'folder'>): readonly string[] {
  return existsSync(join(folder, store)) ? readdirSync(join(folder, store)).toSorted() : []
}

/** The state of each record, such as "saved" or "undone", oldest first. */
export function listCopyStates(host: Pick<StepHost, 'folder'>): readonly string[] {
  return listCopyIds(host).map((id) => {
    const names = readdirSync(join(host.folder, store, id))
    return names.flatMap((name) => /^is-(.*)/.exec(name)?.[1] ?? []).join()
  })
}

/** The lines of one kind in the newest record, each as its first `count` fields. */
export function listRecorded(host: StepHost, kind: string, count = 1): readonly string[] {
  const lines = host.read(`${store}/${listCopyIds(host).at(-1)}/record`)!.split('\n')
  const ofKind = lines.map((line) => line.split('\t')).filter(([first]) => first === kind)
  return ofKind.map((fields) => fields.slice(1, count + 1).join(' ')).toSorted()
}

/** The text of each file in the "copy" or "failed" folders of a store. Sorted. */
export function listKeptTexts(host: Pick<StepHost, 'folder'>, part: 'copy' | 'failed', top = store): readonly string[] {
  const folders = listCopyIds(host).map((id) => join(host.folder, top, id, part))
  const entries = folders
    .filter(existsSync)
    .flatMap((each) => readdirSync(each, { recursive: true, withFileTypes: true }))
  const files = entries.filter((entry) => entry.isFile())
  return files.map(({ parentPath, name }) => readFileSync(join(parentPath, name), 'utf8').trim()).toSorted()
}

/** Such as "db:1 running", in the order of the containers' names. */
export function listStates({ folder }: Pick<StepHost, 'folder'>, project = 'shop'): readonly string[] {
  const own = listContainers(folder).filter((container) => container.project === project)
  return own.map(({ image, state }) => `${image} ${state}`)
}

/** The host path of what a container has mounted at `target`. */
export async function findMount(host: StepHost, container: string, target: string): Promise<string> {
  const format = `{{range .Mounts}}{{if eq .Destination "${target}"}}{{.Source}}{{end}}{{end}}`
  const source = await host.sh(`docker container inspect --format '${format}' ${container}`)
  if (source === '') throw new Error(`${container} has no mount at ${target}`)
  return source.slice(host.folder.length + 1)
}
