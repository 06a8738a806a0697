/** Shows a guest's file together with its defaults. */
import { Document, isCollection, isNode } from 'yaml'
import type { LocatableFile } from '../parse-lab-files.ts'
import { isRecord } from '../../../../renderers/shared/collections.ts'
import { guestDefaultsFile } from './defaults.ts'

export interface GuestExplanation {
  readonly guest: string
  readonly settings: unknown
  /** `from` is a section of guest-defaults.yaml, such as "lxc" or "tags.web". */
  readonly inherited: readonly { readonly path: readonly string[]; readonly from: string }[]
}

export function explainGuest(guest: string, { value: settings, findOrigin }: LocatableFile): GuestExplanation {
  const list = (value: unknown, path: readonly string[]): GuestExplanation['inherited'] => {
    if (isRecord(value) && Object.keys(value).length > 0)
      return Object.entries(value).flatMap(([key, inner]) => list(inner, [...path, key]))
    const origin = findOrigin?.(path)
    return origin?.file === guestDefaultsFile ? [{ path, from: origin.path.slice(0, -path.length).join('.') }] : []
  }
  return { guest, settings, inherited: list(settings, []) }
}

export function formatGuestExplanation({ guest, settings, inherited }: GuestExplanation): string {
  const document = new Document(settings, { aliasDuplicateObjects: false, compat: 'yaml-1.1' })
  for (const { path, from } of inherited) {
    const node = document.getIn(path, true)
    if (isCollection(node)) node.flow = true
    if (isNode(node)) node.comment = ` from ${from}`
  }
  const defaults = inherited.length === 0 ? '' : `, with the defaults from ${guestDefaultsFile}`
  return `# guests/${guest}.yaml${defaults}\n${document.toString({ lineWidth: 0, singleQuote: true, flowCollectionPadding: false })}`
}
