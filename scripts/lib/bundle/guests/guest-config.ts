import { parseGuestConfig, parseGuestVolume } from '../../../../renderers/shared/formats/parse-guest-config.ts'
import { deriveNicLines, optionValue } from './guest-nics.ts'

import { deriveHardwareLines } from './guest-hardware.ts'

/**
 * Whether two paths refer to the same file. A guest's configuration in /etc/pve moves with the guest between nodes, and
 * its VMID is unique in the cluster (pve-cluster 9.1.6, memdb.c).
 */
export function isSamePathIgnoringGuestNode(one: string, other: string): boolean {
  return (
    one === other ||
    (one.startsWith('/etc/pve/nodes/') && wildcardNodeInGuestConfigPath(one) === wildcardNodeInGuestConfigPath(other))
  )
}

/** Replaces the node name in the path of a guest configuration with "*". Other paths are unchanged. */
export function wildcardNodeInGuestConfigPath(path: string): string {
  return path.replace(/^\/etc\/pve\/nodes\/[^/]+(\/(?:qemu-server|lxc)\/\d+\.conf)$/, '/etc/pve/nodes/*$1')
}

/**
 * Normalizes a guest's configuration in the same way as the host script (guest-config.sh). Everything from the first
 * snapshot on is dropped. Lines with the keys "card/BRIDGE", "disk" and "mount/FOLDER" are appended, because numbered
 * keys such as net0 do not say which device they describe.
 */
export function normalizeGuestConfig(text: string): string {
  const { current, comments } = parseGuestConfig(text)
  const settings = current.filter(({ line }) => /^[a-z][a-z_-]*\d*:/.test(line))
  const values = new Map(settings.map(({ key, value }) => [key, value]))
  const derived = [...values].flatMap(([key, value]) => derivedLines(key, value, values))
  const lines = [...settings.map(({ line }) => line), ...derived, ...deriveHardwareLines(values, comments)]
  return lines.map((line) => `${line}\n`).join('')
}

/** The view of the settings that a guest has from its next start, which is what a deployment compares. */
export function normalizePendingGuestConfig(text: string): string {
  const { comments, values } = parseGuestConfig(text)
  return normalizeGuestConfig([...comments, ...[...values].map(([key, value]) => `${key}: ${value}`)].join('\n'))
}

function derivedLines(key: string, value: string, values: ReadonlyMap<string, string>): readonly string[] {
  const [, kind] = /^([a-z]+)(\d*)$/.exec(key) ?? []
  if (kind === 'net') return deriveNicLines(key, values)
  const size = optionValue(value, 'size')
  if ((key === 'rootfs' || key === 'scsi0') && size !== undefined) return [`disk: ${size}`]
  const storage = kind === 'mp' ? parseGuestVolume(value).storage : undefined
  if (storage === undefined) return []
  return [
    `mount${optionValue(value, 'mp')}: ${size}${optionValue(value, 'backup') === '1' ? ',backup=1' : ''}`,
    `storage/mount${optionValue(value, 'mp')}: ${storage}`,
  ]
}
