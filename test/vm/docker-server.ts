/** A VM with Debian's kernel that can install Docker and runc, and pull from the test's registry. */
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { openDockerLab, tagAsDockerHost, type DockerLab } from '../applications/real/docker-lab.ts'
import { dockerPackages, startRegistry } from '../applications/real/start-registry.ts'
import { ensureDebianArchive, useOnlyArchiveScript } from '../tools/debian-archive.ts'
import { assertSuccess } from './deployed-lab.ts'
import { nics } from './harness/machine.ts'
import { createNetwork } from './harness/network.ts'
import { gatewayAddress, Server, serverAddress, serverName } from './server.ts'
import { Workstation } from './workstation.ts'

/** Deploys a lab without applications. `latePath` gets its own file system. Dispose of `cleanup` also after a failure. */
export async function deployDockerServer(
  cleanup: AsyncDisposableStack,
  latePath: string,
  ...imageArchives: string[]
): Promise<{ server: Server; lab: DockerLab }> {
  const archive = await ensureDebianArchive([...dockerPackages, 'apparmor'])
  const folder = await mkdtemp(join(tmpdir(), 'quorate-vm-'))
  cleanup.defer(() => rm(folder, { recursive: true, force: true }))
  const server = new Server(folder, await createNetwork(`${gatewayAddress}/24`))
  const { network, identity } = server
  cleanup.defer(() => network.close())
  cleanup.defer(() => server.cutPower())
  const registry = await startRegistry(network, gatewayAddress, archive, ...imageArchives)
  cleanup.defer(registry.stop)

  await server.install(latePath, {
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

  async function powerCycle(): Promise<void> {
    await server.console('sync')
    await server.cutPower()
    await server.boot()
  }

  const sh = (script: string) => server.ssh(script)
  const lab = openDockerLab(
    { address: serverAddress, identity, network, pulls: registry.requests, sh, powerCycle },
    workstation,
  )
  await lab.deploy(0, '--adopt')
  return { server, lab }
}
