/** A container that the real pct runs on one of the nodes, as a machine that a rehearsal can look into. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { run } from '../command.ts'
import type { Machine } from '../machines/machine.ts'

/** `nodes`: those that may run it, because HA moves it. It has no power switch of its own. */
export function containerOn(nodes: readonly Machine[], name: string, vmid: number): Machine {
  const findInit = () => nodes.map((node) => initOn(node, vmid)).find((pid) => pid !== null) ?? null
  const enter = () => {
    const pid = findInit()
    if (pid === null) throw new Error(`the container ${name} is off`)
    return ['nsenter', '--target', String(pid), '--all', '--wd=/', '--']
  }
  const unsupported = () => Promise.reject(new Error(`only its node controls the container ${name}`))
  return {
    name,
    get root() {
      return `/proc/${findInit() ?? 0}/root`
    },
    get on() {
      return findInit() !== null
    },
    get pid() {
      return findInit()
    },
    enter,
    exec: async (argv, input) =>
      findInit() === null
        ? { exit: 255, stdout: '', stderr: `the container ${name} is off` }
        : await run([...enter(), 'env', '-i', 'PATH=/usr/sbin:/usr/bin:/sbin:/bin', ...argv], input),
    boot: unsupported,
    powerOff: unsupported,
    freeze: unsupported,
    thaw: unsupported,
    copyDisk: unsupported,
    ended: unsupported,
  }
}

/** The container's systemd; null if it does not run on this node. The kernel translates the PIDs in cgroup.procs for the reader. */
export function initOn({ pid }: Pick<Machine, 'pid'>, vmid: number): number | null {
  if (pid === null) return null
  try {
    const procs = readFileSync(join(`/proc/${pid}/root/sys/fs/cgroup/lxc`, String(vmid), 'ns/init.scope/cgroup.procs'))
    return Number(procs.toString().split('\n')[0]) || null
  } catch {
    return null
  }
}
