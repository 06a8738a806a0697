/** Describes where a new guest comes from, and changes to that, which do not affect an existing guest. */
import { isDeepStrictEqual } from 'node:util'
import type { Lab } from '../../renderer.ts'
import { describeGuestSource, resolveGuestSource } from '../guests/guest-source.ts'
import type { GuestWithCreateOptions } from '../guests/guest-spec.ts'
import { formatVendorData } from '../guests/vendor-data.ts'

/** Returns sentences to append, each after a space. A container template needs no mention. */
export function describeNewGuestSource(lab: Lab, host: GuestWithCreateOptions): string {
  const source = resolveGuestSource(lab, host)
  const vendor = host.guest.create.cloudInit === undefined ? '' : ' Its cloud-init data is readable on every node.'
  return source.kind === 'template' ? '' : ` It is created ${describeGuestSource(source)}.${vendor}`
}

export function listIgnoredSourceEdits(
  [before, { guest: old }]: readonly [Lab, GuestWithCreateOptions],
  [after, { name, guest: next }]: readonly [Lab, GuestWithCreateOptions],
): readonly string[] {
  const differs = (keys: readonly (keyof typeof next.create)[]) =>
    keys.some((key) => !isDeepStrictEqual(old.create[key], next.create[key]))
  const startOver = 'To start over, add a guest with another name and VMID.'
  const edits = [
    next.create.existing === true
      ? differs(['existing']) && `${name} stays as it is, and is never created again.`
      : differs(['template', 'image', 'imageDownload', 'iso', 'isoDownload', 'clone', 'existing']) &&
        `A template or image is only used when ${name} is created. ${startOver}`,
    formatVendorData(before, old.create) !== formatVendorData(after, next.create) &&
      `cloud-init data is only used when ${name} is created. Deploy files to it with services/custom.yaml.`,
  ]
  return edits.filter((edit) => edit !== false)
}
