import { mkdirSync, symlinkSync } from 'node:fs'
import { join } from 'node:path'
import type { TestBench } from './bench.ts'

export function enableUnitAtBoot(bench: TestBench, host: string, unit: string): void {
  const wants = join(bench.lab.folder(host), 'etc/systemd/system/multi-user.target.wants')
  mkdirSync(wants, { recursive: true })
  symlinkSync(`/lib/systemd/system/${unit}`, join(wants, unit))
}
