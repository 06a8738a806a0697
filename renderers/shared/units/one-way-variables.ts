/** Kernel variables that cannot be set back until the next boot (the kernel's admin-guide/sysctl/kernel.rst and LSM/Yama.rst). */
import type { ChangedFile } from '../model/rollback.ts'

const oneWay = [
  'kernel.kexec_load_disabled=1',
  'kernel.modules_disabled=1',
  'kernel.unprivileged_bpf_disabled=1',
  'kernel.yama.ptrace_scope=3',
]

/** Those that these sysctl files set, as phrases for `Rollback.irreversible`. */
export function oneWayVariables(files: readonly ChangedFile[]): readonly string[] {
  const lines = files.flatMap((file) => file.text().split('\n'))
  const assignments = new Set(lines.map((line) => line.replaceAll(/^\s*-|\s/g, '').replaceAll('/', '.')))
  return oneWay.filter((each) => assignments.has(each)).map((each) => `${each}, until the next reboot`)
}
