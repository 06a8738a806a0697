/**
 * Temporary folders for simulated hosts, which write and remove thousands of small files. The folders are in memory if
 * enough is free.
 */
import { spawn } from 'node:child_process'
import { accessSync, constants, mkdtempSync, rmSync, statfsSync, writeFileSync } from 'node:fs'
import { freemem, tmpdir } from 'node:os'
import { join } from 'node:path'

const sharedMemoryPath = '/dev/shm'
/** From linux/magic.h. */
const tmpfsMagic = 0x01_02_19_94
/** A lab needs only a few megabytes, but a machine with less free memory than this needs it for other things. */
const minFreeBytes = 2 ** 31

let parent: string | null = null

/**
 * Creates a folder whose name starts with `prefix`. The caller removes it. Anything left in memory is removed when this
 * process ends, even if it is killed.
 */
export function createMemoryFolder(prefix: string): string {
  parent ??= hasFreeMemory() ? createParentFolder() : tmpdir()
  return mkdtempSync(join(parent, prefix))
}

function hasFreeMemory(): boolean {
  try {
    const { type, bavail, bsize } = statfsSync(sharedMemoryPath)
    return type === tmpfsMagic && Math.min(bavail * bsize, freemem()) >= minFreeBytes
  } catch {
    return false
  }
}

/** Falls back to the system's temporary folder if /dev/shm is mounted noexec, as in many containers. */
function createParentFolder(): string {
  const folder = mkdtempSync(join(sharedMemoryPath, 'quorate-tests-'))
  const program = join(folder, 'program')
  writeFileSync(program, '', { mode: 0o755 })
  try {
    accessSync(program, constants.X_OK)
  } catch {
    rmSync(folder, { recursive: true })
    return tmpdir()
  }
  removeOnExit(folder)
  return folder
}

/**
 * Uses a helper in its own process group, because this process cannot clean up after Ctrl-C or SIGKILL. The helper
 * removes the folder twice, to let remaining writers exit.
 */
function removeOnExit(folder: string): void {
  const script = 'cat; rm -rf -- "$1"; sleep 1; exec rm -rf -- "$1"'
  const guard = spawn('/bin/sh', ['-c', script, 'sh', folder], { detached: true, stdio: ['pipe', 'ignore', 'ignore'] })
  guard.unref()
  ;(guard.stdin as unknown as { unref(): void }).unref()
}
