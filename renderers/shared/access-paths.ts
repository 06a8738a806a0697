/** Recognizes the configuration files of the programs that control access to a host. */
import type { HostAction } from './model/host-effect.ts'

export const nftablesMainPath = '/etc/nftables.conf'

/** Includes files that sshd reads only if another file includes them. */
export function isSshdPath(path: string): boolean {
  return path.startsWith('/etc/ssh/sshd_config')
}

export function isSudoersPath(path: string): boolean {
  return path === '/etc/sudoers' || path.startsWith('/etc/sudoers.d/')
}

/** sudo skips the names in an included folder that contain a dot (sudoers(5)). */
export function isIgnoredBySudo(path: string): boolean {
  return /^\/etc\/sudoers\.d\/.*\./.test(path)
}

export function isNftablesPath(path: string): boolean {
  return /^\/etc\/nftables(?:\.conf$|(?:\.conf)?\.d\/|\/)|^\/etc\/.*\.nft$/.test(path)
}

/** Whether the action is one of `verbs` for sshd's unit, under any of its names. */
export function isSshdUnitAction(act: HostAction, verbs: readonly string[]): boolean {
  return 'unit' in act && /^sshd?(?:\.service)?$/.test(act.unit) && verbs.includes(act.do)
}
