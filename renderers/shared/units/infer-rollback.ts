/**
 * Infers what a rollback must restore from the step's layer, files and commands, for services that do not declare it.
 */
import { findNextBootChanges } from '../boot/next-boot-changes.ts'
import type { PartActivation, RollbackScope, ChangedFile } from '../model/rollback.ts'
import { layers } from '../model/part.ts'
import { displayCommand } from '../plaintext-secrets/hide-secrets.ts'

/** Services in a layer below this one are not expected to change kernel state. */
const routerLayer = layers.infrastructure
const kernelConfiguration = /sysctl|nft|network|wireguard|wg-quick|^\/etc\/systemd\/system\//
/** Commands that a rollback can fully undo, because its state snapshots cover everything they change. */
const coveredCommand = /^(?:\/(?:usr\/)?s?bin\/)?(?:systemctl daemon-reload$|(?:ifreload|ip|nft|sysctl|wg) )/

export function inferRollbackScope(activation: PartActivation): RollbackScope {
  const nextBoot = findNextBootChanges(activation)
  return { ...inferRunningState(activation), ...(nextBoot.length > 0 && { nextBoot }) }
}

function inferRunningState({ layer, files, acts }: PartActivation): RollbackScope {
  const commands = acts.flatMap((act) => ('run' in act ? [displayCommand(act.run)] : []))
  const programs = commands.filter((command) => command !== 'systemctl daemon-reload')
  const units = acts.flatMap((act) => ('unit' in act ? [act.unit] : []))
  if (programs.length === 0 && units.length === 0) return {}
  const names = [...units, ...files.map(({ path }) => path)]
  if (layer < routerLayer && programs.length === 0 && !names.some((name) => kernelConfiguration.test(name))) return {}
  const uncovered = commands.filter((command) => !coveredCommand.test(command))
  const irreversible = uncovered.map(
    (command) => `any changes by "${command}" other than to kernel variables, nftables and the network`,
  )
  if ([...names, ...commands].some((name) => name.includes('modules-load'))) irreversible.push('loaded kernel modules')
  irreversible.push(...findIrreversibleSysctls(files.filter(({ path }) => path.includes('sysctl'))))
  return {
    state: ['network', 'nftables', 'sysctl', 'wireguard'],
    ...(uncovered.length > 0 && { rerun: true }),
    irreversible,
  }
}

/**
 * Kernel variables that cannot be reset until the next boot (the kernel's admin-guide/sysctl/kernel.rst and
 * LSM/Yama.rst).
 */
const irreversibleAssignments = [
  'kernel.kexec_load_disabled=1',
  'kernel.modules_disabled=1',
  'kernel.unprivileged_bpf_disabled=1',
  'kernel.yama.ptrace_scope=3',
]

/** Returns the irreversible assignments in these sysctl files, as phrases for `RollbackScope.irreversible`. */
export function findIrreversibleSysctls(files: readonly ChangedFile[]): readonly string[] {
  const lines = files.flatMap((file) => file.text().split('\n'))
  const assignments = new Set(lines.map((line) => line.replaceAll(/^\s*-|\s/g, '').replaceAll('/', '.')))
  return irreversibleAssignments
    .filter((assignment) => assignments.has(assignment))
    .map((assignment) => `${assignment}, until the next reboot`)
}
