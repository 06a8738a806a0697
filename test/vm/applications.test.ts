/** The guide to applications, in a VM with Debian's kernel, Docker and runc. */
import type { DockerLab } from '../applications/real/docker-lab.ts'
import { guideSteps } from '../applications/real/guide.ts'
import { sequentialSuite } from '../proxmox/harness/sequential-suite.ts'
import { deployDockerServer } from './docker-server.ts'

const test = sequentialSuite('applications in a VM')
const cleanup = new AsyncDisposableStack()
let lab: DockerLab

test('a server without Docker is deployed', async () => {
  lab = (await deployDockerServer(cleanup, '/srv')).lab
})

for (const [name, run] of Object.entries(guideSteps)) test(name, () => run(lab))

test.after(() => cleanup.disposeAsync())
test.run()
