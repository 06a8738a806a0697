/** A Git repository with a lab, for the commands that a benchmark runs. */
import { mkdirSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import type { LabSourceFile } from '../definition/read-sources.ts'
import { runBenchProgram } from './run-program.ts'

export interface BenchRepository {
  /** Path of the lab folder. */
  readonly lab: string
  /** Writes the files into the lab, and commits them. */
  readonly commit: (sources: readonly LabSourceFile[]) => Promise<void>
}

export async function createBenchRepository(folder: string): Promise<BenchRepository> {
  const lab = join(folder, 'lab')
  mkdirSync(lab, { recursive: true })
  const git = (...args: readonly string[]) =>
    runBenchProgram('git', ['-c', 'user.name=bench', '-c', 'user.email=bench@localhost', ...args], {
      cwd: folder,
    })
  await git('init', '-q', '-b', 'main')
  return {
    lab,
    async commit(sources) {
      for (const { path, text } of sources) {
        mkdirSync(dirname(join(lab, path)), { recursive: true })
        writeFileSync(join(lab, path), text)
      }
      await git('add', '-A')
      await git('commit', '-q', '--allow-empty', '-m', 'Change the lab')
    },
  }
}
