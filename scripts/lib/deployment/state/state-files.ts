/** Parses the JSON files in a host's /var/lib/quorate. */
import type { Bundle } from '../../bundle/rendering.ts'
import { garbled } from '../host/garbled.ts'

/** A file of the host side's own: only a damaged disk, or somebody's hand, makes it anything but JSON; and its copy was damaged as well. */
export function parseStateFile(host: string, name: string, written: string): object | null {
  const next = removing(host, name)
  const what = `its /var/lib/quorate/${name} is not what was written there`
  let value: unknown
  try {
    value = JSON.parse(written)
  } catch (error) {
    throw garbled(host, what, error, next)
  }
  if (typeof value === 'object') return value
  throw garbled(host, what, undefined, next)
}

function removing(host: string, name: string): string {
  return `on ${host}: rm -r /var/lib/quorate/copy /var/lib/quorate/${name}; the files that are in place there are compared anew then`
}

/** What a host holds is planned with, so it has to have the form of a bundle; what is in it concerns that host alone. */
export function parseManifest(host: string, json: string, vmid?: number): Bundle {
  const value: Partial<Bundle> | null = parseStateFile(host, 'manifest.json', json)
  const isOwn = value?.host === host || (vmid !== undefined && value?.way?.guest?.vmid === vmid)
  const isBundle = value?.format === 1 && isOwn && Array.isArray(value.parts) && Array.isArray(value.groups)
  if (isBundle && typeof value.services === 'object') return value as Bundle
  throw garbled(
    host,
    'its /var/lib/quorate/manifest.json is no bundle of this host in a format that this version knows',
    undefined,
    removing(host, 'manifest.json'),
  )
}
