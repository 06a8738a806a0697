/** The settings that run.ts passes to a test file inside its namespaces. */
import type { PveNodeRootfsImage } from '../../../scripts/lib/rehearsal/node-image/image.ts'

export interface TestBedSettings {
  readonly image: PveNodeRootfsImage
  /** The archive of test/tools/container-template.ts. */
  readonly template: string
  /** A local apt source with the packages of extra-packages.ts. */
  readonly archive: string
  /** A scratch folder that is removed afterwards. */
  readonly folder: string
  readonly cgroup: string
}

export const settingsVariable = 'QUORATE_PVE_SETTINGS'

export function readTestBedSettings(): TestBedSettings {
  const text = process.env[settingsVariable]
  if (text === undefined) throw new Error('run this test with "npm run test:proxmox"')
  return JSON.parse(text) as TestBedSettings
}
