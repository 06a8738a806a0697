/** `node test/ts.js test/vm/build-cloud-image.ts FILE.qcow2` writes the cloud image that `test:proxmox` needs. */
import { rm } from 'node:fs/promises'
import { createCloudImage } from './harness/cloud-image.ts'
import { execute } from './harness/execute.ts'

const path = process.argv.at(-1) ?? ''
if (!path.endsWith('.qcow2')) throw new Error('name the file to write, which must end in .qcow2')

try {
  await createCloudImage(`${path}.raw`)
  await execute(['qemu-img', 'convert', '-f', 'raw', '-O', 'qcow2', `${path}.raw`, path])
} finally {
  await rm(`${path}.raw`, { force: true })
}
