import { uploadsFolder } from '../../../applications/real/ledger.ts'
import { updateSteps } from '../../../applications/real/updates.ts'
import { runApplicationSteps } from './applications.ts'
import { mountExt4Disk } from './ext4-disks.ts'

await runApplicationSteps(updateSteps, async (root) => {
  await mountExt4Disk(root, 3072)
  await mountExt4Disk(root + uploadsFolder, 256)
})
