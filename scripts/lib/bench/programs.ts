/** Runs the programs that a benchmark needs, including quorate itself and Git. */
import type { ChildProcess } from 'node:child_process'
import { copyFileSync, existsSync, mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { quoratePackageRoot } from '../roots.ts'
import type { LabSourceFile } from '../definition/read-sources.ts'
import { writeWithFolders } from '../simulator/host-folder.ts'
import { runProcess, type ProcessOptions } from '../rehearsal/run-process.ts'

/** These programs must not outlive a benchmark that is interrupted. */
const running = new Set<ChildProcess>()

export function stopExternalPrograms(): void {
  for (const child of running) child.kill()
}

/** Returns the program's standard output. If the program fails, throws an error with the end of its output. */
export async function runBenchProgram(
  program: string,
  args: readonly string[],
  { stdin, ...options }: ProcessOptions & { readonly stdin?: string } = {},
): Promise<string> {
  const { exit, stdout, stderr } = await runProcess([program, ...args], stdin, { ...options, running })
  if (exit === 0) return stdout
  throw new Error(`${program} exited with ${exit}: ${(stderr || stdout).trim().slice(-600)}`)
}

const launcher = join(quoratePackageRoot, 'scripts', 'launcher.js')

/**
 * Creates a launcher for the running build in `folder`, laid out as in an installed package, and returns its path. The
 * launcher of a git checkout is not used, because it first checks whether the sources have changed.
 */
export function createInstalledLauncher(folder: string): string {
  const build = new URL('./quorate.js', import.meta.url)
  if (!existsSync(fileURLToPath(build))) return launcher
  for (const name of ['dist', 'scripts']) mkdirSync(join(folder, name))
  writeFileSync(join(folder, 'package.json'), '{ "type": "module" }\n')
  writeFileSync(join(folder, 'dist/quorate.js'), `export * from ${JSON.stringify(build.href)}\n`)
  const copy = join(folder, 'scripts/launcher.js')
  copyFileSync(launcher, copy)
  return copy
}

export interface BenchRepository {
  /** Path of the lab folder. */
  readonly lab: string
  /** Writes the files into the lab, and commits them. */
  readonly commit: (sources: readonly LabSourceFile[]) => Promise<void>
}

export async function createBenchRepository(folder: string): Promise<BenchRepository> {
  const lab = join(folder, 'lab')
  mkdirSync(lab, { recursive: true })
  const author = ['-c', 'user.name=bench', '-c', 'user.email=bench@localhost']
  const git = (...args: readonly string[]) => runBenchProgram('git', [...author, ...args], { cwd: folder })
  await git('init', '-q', '-b', 'main')
  return {
    lab,
    async commit(sources) {
      for (const { path, text } of sources) writeWithFolders(join(lab, path), text)
      await git('add', '-A')
      await git('commit', '-q', '--allow-empty', '-m', 'Change the lab')
    },
  }
}
