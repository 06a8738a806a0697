/** Names the items that a change edits, because the user thinks of an item by its own name and not as "custom". */
import { serviceDefinition, type Lab, type LabEdit } from '../renderer.ts'
import { compareEntries, listChangedKeys } from '../shared/model/compare-entries.ts'
import { unique } from '../shared/collections.ts'

type Items = Readonly<Record<string, { readonly files?: readonly (string | { readonly path: string })[] }>>

export function describeCustomEdits(before: Lab, after: Lab): readonly LabEdit[] {
  const [old = {}, next = {}] = [before, after].map((lab) => serviceDefinition<Items>(lab, 'custom') ?? {})
  // A file's content is in files/HOST-OR-GROUP/PATH, and not in its item.
  const paths = new Set(
    compareEntries(before.files, after.files).map(({ name }) => name.replaceAll(/^[^/]*|\.njk$/g, '')),
  )
  const withEditedFiles = Object.entries(next).flatMap(([name, { files = [] }]) =>
    files.some((file) => paths.has(typeof file === 'string' ? file : file.path)) ? [name] : [],
  )
  const edited = compareEntries(old, next).flatMap((item) =>
    listChangedKeys(item.old, item.next).length > 0 ? [item.name] : [],
  )
  return unique([...edited, ...withEditedFiles]).map((name) => {
    const action = Object.hasOwn(next, name) ? 'Configures' : 'Removes'
    return { action, subject: name, noun: 'service', part: `custom.${name}` }
  })
}
