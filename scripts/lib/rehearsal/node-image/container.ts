/** Wraps a container that the real pct runs on a node, so that a rehearsal can inspect it like any other machine. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { runProcess } from '../run-process.ts'
import type { RehearsalMachine } from '../machines/machine.ts'

/** `nodes` are all nodes that may run the container, because HA can move it. Power operations are not supported. */
export function wrapContainer(nodes: readonly RehearsalMachine[], name: string, vmid: number): RehearsalMachine {
  const findInit = () => nodes.map((node) => findContainerInitPid(node, vmid)).find((pid) => pid !== null) ?? null
  const nsenterPrefix = () => {
    const pid = findInit()
    if (pid === null) throw new Error(`the container ${name} is not running`)
    return ['nsenter', '--target', String(pid), '--all', '--wd=/', '--']
  }
  const unsupported = () => Promise.reject(new Error(`the container ${name} can only be controlled through its node`))
  return {
    name,
    get root() {
      return `/proc/${findInit() ?? 0}/root`
    },
    get isOn() {
      return findInit() !== null
    },
    get pid() {
      return findInit()
    },
    nsenterPrefix,
    exec: async (argv, input) =>
      findInit() === null
        ? { exit: 255, stdout: '', stderr: `the container ${name} is not running` }
        : await runProcess([...nsenterPrefix(), 'env', '-i', 'PATH=/usr/sbin:/usr/bin:/sbin:/bin', ...argv], input),
    boot: unsupported,
    powerOff: unsupported,
    freeze: unsupported,
    thaw: unsupported,
    copyDisk: unsupported,
    ended: unsupported,
  }
}

/**
 * Returns the PID of the container's systemd, or null if the container is not running on this node. The kernel
 * translates the PIDs in cgroup.procs into the reader's namespace.
 */
export function findContainerInitPid({ pid }: Pick<RehearsalMachine, 'pid'>, vmid: number): number | null {
  if (pid === null) return null
  try {
    const procs = readFileSync(join(`/proc/${pid}/root/sys/fs/cgroup/lxc`, String(vmid), 'ns/init.scope/cgroup.procs'))
    return Number(procs.toString().split('\n')[0]) || null
  } catch {
    return null
  }
}
