import type { LabSourceFile } from '../../../scripts/lib/definition/read-sources.ts'
import { labValuesToSources } from '../../settings/lab-files.ts'

/** An item of services/custom.yaml, with the content of its files by path. By default it is on n1, in the layer "access". */
export type CustomItem = { readonly files: Readonly<Record<string, string>>; readonly [key: string]: unknown }
export type CustomItems = Readonly<Record<string, CustomItem>>

/** An item that is deployed last, and fails. */
export const failingItem: CustomItem = {
  files: { '/etc/last': 'last\n' },
  layer: 'interfaces',
  check: [{ title: 'a check that always fails', run: ['false'] }],
}

/** The files of a lab that define the items. */
export function customItemSources(items: CustomItems): readonly LabSourceFile[] {
  return labValuesToSources(customItemFiles(items))
}

/** The same files as texts by path. */
export function customItemFiles(items: CustomItems): Readonly<Record<string, string>> {
  const files: Record<string, string> = {}
  for (const [name, item] of Object.entries(items)) {
    const definition = { title: name, hosts: ['n1'], layer: 'access', ...item, files: Object.keys(item.files) }
    files['services/custom.yaml'] ??= ''
    files['services/custom.yaml'] += `${name}: ${JSON.stringify(definition)}\n`
    for (const [path, text] of Object.entries(item.files)) files[`files/all${path}`] = text
  }
  return files
}
