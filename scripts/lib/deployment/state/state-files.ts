/** Parses the JSON files in a host's /var/lib/quorate. */
import type { HostConfigBundle } from '../../bundle/rendering.ts'
import { createMalformedHostReplyError } from '../host/malformed-reply.ts'

/**
 * Parses a file that the host script wrote. Invalid JSON means that disk damage or a manual edit corrupted both the
 * file and its backup copy.
 */
export function parseHostStateJsonFile(host: string, name: string, json: string): object | null {
  const next = removalHint(host, name)
  const what = `its /var/lib/quorate/${name} is corrupt`
  let value: unknown
  try {
    value = JSON.parse(json)
  } catch (error) {
    throw createMalformedHostReplyError(host, what, error, next)
  }
  if (typeof value === 'object') return value
  throw createMalformedHostReplyError(host, what, undefined, next)
}

function removalHint(host: string, name: string): string {
  return `on ${host}: rm -r /var/lib/quorate/copy /var/lib/quorate/${name}; quorate then compares the host's files with the lab from scratch`
}

/**
 * Checks that the manifest has the shape of a bundle, because planning relies on it. The contents are not validated,
 * since they affect only this host.
 */
export function parseHostManifest(host: string, json: string, vmid?: number): HostConfigBundle {
  const value: Partial<HostConfigBundle> | null = parseHostStateJsonFile(host, 'manifest.json', json)
  const isThisHost = value?.host === host || (vmid !== undefined && value?.way?.guest?.vmid === vmid)
  const isBundle = value?.format === 1 && isThisHost && Array.isArray(value.parts) && Array.isArray(value.groups)
  if (isBundle && typeof value.services === 'object') return value as HostConfigBundle
  throw createMalformedHostReplyError(
    host,
    'its /var/lib/quorate/manifest.json was deployed under another host name, or has a format that this version of quorate cannot read',
    undefined,
    removalHint(host, 'manifest.json'),
  )
}
