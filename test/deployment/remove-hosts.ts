import { spawnSync } from 'node:child_process'
import { rmSync } from 'node:fs'

/**
 * Removes the folder of one or all simulated hosts. Without quorum /etc/pve is read-only, so a non-root user has to
 * make it writable first.
 */
export function removeHostFolders(folder: string): void {
  // Errors of chmod are ignored, because the file either has disappeared or makes rmSync fail.
  if (process.getuid?.() !== 0) spawnSync('chmod', ['-R', 'u+rwX', folder])
  rmSync(folder, { recursive: true, force: true })
}
