/** A program for `runTwinProgram`. Runs one scenario of test/applications/real/ on a server without Docker. */
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import * as assert from 'uvu/assert'
import { runProcessOrThrow } from '../../../../scripts/lib/rehearsal/run-process.ts'
import { openDockerLab, tagAsDockerHost, type DockerLab } from '../../../applications/real/docker-lab.ts'
import { ownNetwork, startRegistry } from '../../../applications/real/start-registry.ts'
import { useOnlyArchiveScript } from '../../../tools/debian-archive.ts'
import { Workstation } from '../../../vm/workstation.ts'
import { configureDocker, registryAddress } from './docker-host.ts'
import { openTestTwin, type TwinProgramInput } from './test-twin.ts'

export async function runApplicationSteps(
  steps: Record<string, (lab: DockerLab) => Promise<void>>,
  mountDisks?: (root: string) => Promise<void>,
): Promise<void> {
  const { images } = JSON.parse(process.argv[2] ?? '') as TwinProgramInput
  const archive = images['archive']!.folder
  const ledgerArchives = images['ledger'] === undefined ? [] : [images['ledger'].folder]
  const { context, folder } = await openTestTwin()
  const { twin } = context
  const { root } = twin.machine('n1')
  await mountDisks?.(root)
  await runProcessOrThrow(['mount', '--bind', '--read-only', archive, `${root}/mnt`])
  await runProcessOrThrow(['chroot', root, 'sh', '-ec', useOnlyArchiveScript('/mnt')])
  configureDocker(root)
  await twin.startNodes(['n1'])

  const home = join(folder, 'home')
  const identity = join(home, 'identity')
  mkdirSync(home)
  writeFileSync(identity, twin.privateKey, { mode: 0o600 })
  const workstation = new Workstation(home, ownNetwork, process.stderr)
  await workstation.init('--node', 'n1=192.0.2.11/24', '--platform=debian', '--port=eno1')
  await workstation.commit('Pin the host key', { known_hosts: twin.knownHosts, 'services/interfaces.yaml': null })
  await tagAsDockerHost(workstation, 'n1', '[3000, 3001]')

  async function sh(script: string): Promise<string> {
    const { exit, stdout, stderr } = await twin.machine('n1').exec(['/bin/sh', '-ec', `cd /; ${script}`])
    assert.is(exit, 0, `${script}: ${stdout}${stderr}`)
    return stdout.trim()
  }

  async function powerCycle(): Promise<void> {
    await twin.powerOff('n1')
    await twin.powerOn('n1')
    await sh('systemctl is-system-running --wait || :')
  }

  const { requests } = await startRegistry(ownNetwork, registryAddress, archive, ...ledgerArchives)
  const server = { address: '192.0.2.11', identity, network: ownNetwork, pulls: requests, sh, powerCycle }
  const lab = openDockerLab(server, workstation)
  await lab.deploy(0, '--adopt')
  for (const [name, run] of Object.entries(steps)) {
    context.reportStage(`## ${name}`)
    await run(lab)
  }
  await twin.close()
  process.stdout.write('passed\n', () => process.exit(0))
}
