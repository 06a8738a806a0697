/** The release has no default backups. With them written out, everything else about such a lab is still compared. */
import { isRecord } from '../../renderers/shared/collections.ts'
import type { Json } from '../../renderers/shared/model/lab.ts'
import { parseYaml } from '../../scripts/lib/definition/yaml/parse-yaml.ts'
import { getLabValue } from '../settings/lab-files.ts'

type LabTexts = Readonly<Record<string, string>>

const readValue = (text: string, ...path: readonly string[]) => getLabValue(parseYaml(text).value as Json, path)

/** Adds `backup: daily` to each guest that has `create` and no `backup`, in a lab with `backups` but without `all`. */
export function writeOutDefaultBackups(files: LabTexts): LabTexts {
  const backups = readValue(files['services/proxmox.yaml'] ?? '', 'backups')
  if (!isRecord(backups) || backups['all'] === true) return files

  const entries = Object.entries(files).map(([path, text]) => {
    const hasDefault =
      path.startsWith('guests/') && isRecord(readValue(text, 'create')) && readValue(text, 'backup') === undefined
    return [path, hasDefault ? addDailyBackup(text) : text]
  })
  return Object.fromEntries(entries)
}

/** The labs of the tests are written as JSON, and the examples as block YAML. */
function addDailyBackup(text: string): string {
  return text.startsWith('{') ? text.replace(/\n\}$/, ',\n "backup": "daily"\n}') : `${text}backup: daily\n`
}
