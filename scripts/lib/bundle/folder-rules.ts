/** Rules that the folders of every part must satisfy, regardless of its renderer. */
import { serviceLabPath } from '../../../renderers/renderer.ts'
import { isInsideFolder } from '../../../renderers/shared/guests/nested-mounts.ts'
import type { Reporter } from '../../../renderers/shared/model/findings.ts'
import { hasOwner, isValidOwner } from '../../../renderers/shared/model/owner.ts'
import type { ManagedFolder } from '../../../renderers/shared/model/part.ts'
import { isSafeFilePath } from './file-rules.ts'
import type { PartManifest, ServicePart } from './rendering.ts'

type CheckedPart = ServicePart | PartManifest
type Problem = readonly [rule: string, fault: string, help: string]

/** quorate's own state, pmxcfs, and what does not outlast a reboot. */
const reservedFolders = /^\/(?:var\/lib\/quorate|etc\/pve|proc|sys|dev|tmp|run|var\/run|var\/lock)(?:\/|$)/

/** The folders on which booting, logins or the security of the host depend, with the modes that they may have. */
const systemFolders: readonly (readonly [RegExp, readonly string[]])[] = [
  [/^\/root(?:\/\.ssh)?$/, ['0700', '0750']],
  [/^\/var\/tmp$/, ['1777']],
  [/^\/(?:bin|boot|etc|home|lib|lib64|sbin|var(?:\/(?:cache|lib|lib\/dpkg|log|spool))?)$/, ['0755']],
  [/^\/usr(?:\/local)?(?:\/(?:bin|lib|libexec|sbin|share))?$/, ['0755']],
  [/^\/etc\/(?:apt|default|network|pam\.d|security|ssh|systemd(?:\/system)?)$/, ['0755']],
  [/^\/etc\/(?:cron\.\w+|quorate|ssh\/sshd_config\.d|sudoers\.d)$/, ['0755', '0750', '0700']],
]

export function checkFolders(report: Reporter, host: string, parts: readonly CheckedPart[]): void {
  const entries = parts.flatMap((part) => (part.needs.folders ?? []).map((folder) => ({ part, folder })))
  for (const [index, { part, folder }] of entries.entries()) {
    const rival = entries.slice(0, index).find((other) => disagree(other.folder, folder))
    const problem = findOwnProblem(folder) ?? findFileInTheWay(folder, parts) ?? (rival && describeRival(rival.part))
    if (problem === undefined) continue

    const [rule, fault, help] = problem
    const entry = serviceLabPath(part.service, ...part.id.split('.').slice(1), 'directories')
    report.about(entry).error(rule, `the folder ${folder.path} on ${host} ${fault}`, help)
  }
}

function findOwnProblem({ path, owner, mode }: ManagedFolder): Problem | undefined {
  if (!isSafeFilePath(path))
    return ['illegal-path', 'is not an allowed path', 'write the absolute path of a folder below /, without ".."']
  if (reservedFolders.test(path))
    return [
      'reserved-path',
      'is reserved',
      'use a path outside /var/lib/quorate, /etc/pve, /proc, /sys, /dev, /run and /tmp',
    ]
  if (owner !== undefined && !isValidOwner(owner))
    return ['illegal-owner', `has the owner "${owner}"`, 'write user:group, for example "root:root" or "1000:1000"']
  if (mode !== undefined && !/^[0-7]{4}$/.test(mode))
    return ['illegal-mode', `has the mode "${mode}"`, 'write four octal digits, for example "0750"']

  const [, modes] = systemFolders.find(([pattern]) => pattern.test(path)) ?? []
  if (modes === undefined) return undefined
  const isHarmless =
    hasOwner({ owner: 'root:root' }, owner ?? 'root:root') && (mode === undefined || modes.includes(mode))
  const help = `use a folder of your own, such as ${path}/NAME or /srv/NAME`
  return isHarmless ? undefined : ['system-folder', 'belongs to the system, which needs its owner and mode', help]
}

function findFileInTheWay({ path }: ManagedFolder, parts: readonly CheckedPart[]): Problem | undefined {
  for (const { id, files } of parts) {
    const file = files.find((each) => each.path === path || isInsideFolder(path, each.path))
    if (file === undefined) continue
    const fault = `cannot exist, because ${id} writes ${file.path} as a file`
    return ['path-below-a-file', fault, 'choose another path for one of the two']
  }
  return undefined
}

function disagree(one: ManagedFolder, other: ManagedFolder): boolean {
  const differs = (key: 'owner' | 'mode') =>
    one[key] !== undefined && other[key] !== undefined && one[key] !== other[key]
  return one.path === other.path && (differs('owner') || differs('mode'))
}

function describeRival({ id }: CheckedPart): Problem {
  const help = 'give both entries the same owner and mode, or remove one'
  return ['folder-claimed-twice', `has another owner or mode in an earlier entry of ${id}`, help]
}
