/** The guide to applications, in a VM with Debian's kernel, Docker and runc. */
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { openDockerLab, tagAsDockerHost, type DockerLab } from '../applications/real/docker-lab.ts'
import { guideSteps } from '../applications/real/guide.ts'
import { dockerPackages, startRegistry } from '../applications/real/start-registry.ts'
import { sequentialSuite } from '../proxmox/harness/sequential-suite.ts'
import { ensureDebianArchive, useOnlyArchiveScript } from '../tools/debian-archive.ts'
import { assertSuccess } from './deployed-lab.ts'
import { nics } from './harness/machine.ts'
import { createNetwork } from './harness/network.ts'
import { gatewayAddress, Server, serverAddress, serverName } from './server.ts'
import { Workstation } from './workstation.ts'

const test = sequentialSuite('applications in a VM')
let folder: string
let server: Server
let registry: Awaited<ReturnType<typeof startRegistry>> | undefined
let lab: DockerLab

async function powerCycle(): Promise<void> {
  await server.console('sync')
  await server.cutPower()
  await server.boot()
}

test('a server without Docker is deployed', async () => {
  const archive = await ensureDebianArchive([...dockerPackages, 'apparmor'])
  folder = await mkdtemp(join(tmpdir(), 'quorate-vm-'))
  server = new Server(folder, await createNetwork(`${gatewayAddress}/24`))
  const { network, identity } = server
  registry = await startRegistry(network, gatewayAddress, archive)
  await server.install('/srv', {
    files: { '/etc/docker/daemon.json': JSON.stringify({ 'registry-mirrors': [`http://${gatewayAddress}:5000`] }) },
    folders: { '/opt/archive': archive },
    units: [],
  })
  await server.boot()
  await server.console(useOnlyArchiveScript('/opt/archive'))

  const workstation = new Workstation(folder, network)
  await workstation.init('--node', `${serverName}=${serverAddress}/24`, '--platform=debian', `--port=${nics.connected}`)
  const fingerprint = await server.console('ssh-keygen -lf /etc/ssh/ssh_host_ed25519_key.pub | cut -d" " -f2')
  assertSuccess(await workstation.quorate('trust', `${serverName}=${fingerprint}`))
  // An emulated processor is as slow as the manual's example of a slow host.
  await workstation.commit('Pin the host key', {
    'lab.yaml': `${await workstation.read('lab.yaml')}timeoutFactor: 4\n`,
    'services/interfaces.yaml': null,
  })
  await tagAsDockerHost(workstation, serverName, '[3000, 3001]')

  const sh = (script: string) => server.ssh(script)
  lab = openDockerLab(
    { address: serverAddress, identity, network, pulls: registry.requests, sh, powerCycle },
    workstation,
  )
  await lab.deploy(0, '--adopt')
})

for (const [name, run] of Object.entries(guideSteps)) test(name, () => run(lab))

test.after(async () => {
  registry?.stop()
  await server.cutPower()
  server.network.close()
  await rm(folder, { recursive: true, force: true })
})

test.run()
