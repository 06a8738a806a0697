import { existsSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import type { ProxmoxNodes } from './nodes.ts'

/**
 * Returns the nodes that a real watchdog would have reset since the last call. The test double only records that; see
 * scripts/lib/rehearsal/proxmox/watchdog_mux.py. It works for nodes that are off too.
 */
export function takeWatchdogExpiries({ names, twin }: ProxmoxNodes): readonly string[] {
  return names.filter((node) => {
    const path = join(twin.machine(node).root, 'var/lib/watchdog-double/expired')
    const hasExpired = existsSync(path)
    rmSync(path, { force: true })
    return hasExpired
  })
}
