/** Simulated hosts download the test double of k3s in place of any release. */
import { createHash } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { simulatedProgramsFolder } from '../../../scripts/lib/simulator/lab.ts'

export const k3sTestDoubleChecksum: string = createHash('sha256')
  .update(readFileSync(join(simulatedProgramsFolder, 'k3s')))
  .digest('hex')
