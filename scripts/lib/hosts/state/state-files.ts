/** Parses the JSON files in a host's /var/lib/quorate. */
import type { HostConfigBundle } from '../../bundle/rendering.ts'
import { createMalformedHostReplyError } from '../call-errors.ts'
import { unique } from '../../../../renderers/shared/collections.ts'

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

/** Always removes the manifest, because a deployment records the commit again only if the manifest changes. */
function removalHint(host: string, name: string): string {
  const paths = unique(['copy', name, 'manifest.json']).map((each) => `/var/lib/quorate/${each}`)
  return `as root on ${host}: rm -rf ${paths.join(' ')}; quorate then compares the host's files with the lab from scratch`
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
    typeof value?.host === 'string' && !isThisHost
      ? otherHostHint(host, value.host)
      : removalHint(host, 'manifest.json'),
  )
}

/**
 * With a wrong address, removing the manifest would let this host's files overwrite those of another host. After a
 * rename, the deployment would also connect under the old name, to remove that host's files.
 */
function otherHostHint(host: string, deployedName: string): string {
  const oldName = /^[\w.-]{1,63}$/.test(deployedName) ? deployedName : 'OLD-NAME'
  return `check the address of ${host} in the lab, because ${oldName} may be answering there; only if the address is right, run ${removalHint(host, 'manifest.json')}; if you renamed ${oldName} to ${host}, add --without ${oldName}`
}
