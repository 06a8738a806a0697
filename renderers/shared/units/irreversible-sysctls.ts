/**
 * Kernel variables that cannot be reset until the next boot (the kernel's admin-guide/sysctl/kernel.rst and
 * LSM/Yama.rst).
 */
import type { ChangedFile } from '../model/rollback.ts'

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
