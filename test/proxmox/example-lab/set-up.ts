/** Sets up lab/ on newly installed nodes, as the manual describes it. */
import { cpSync, existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import * as assert from 'uvu/assert'
import { parse, stringify } from 'yaml'
import { repositoryRoot } from '../../conventions/source-tree.ts'
import { pinNodesSteps, readSection, typeSteps } from '../../docs/first-day.ts'
import { readPage, rentedLabPage } from '../../docs/manual.ts'
import { applyMergePatch, type LabValues } from '../../settings/lab-files.ts'
import { createWorkstation } from '../harness/first-day.ts'
import { startNfsServer } from '../harness/nfs.ts'
import { bootLab, type ProxmoxNodes } from '../harness/nodes.ts'
import { listAnsweringPorts, openWebInterfaceTunnel, type SshTunnel } from '../harness/outside.ts'
import { startPackageMirror } from '../harness/package-mirror.ts'
import { readTestBedSettings } from '../harness/settings.ts'
import { createLabUser, type LabUser } from '../harness/user.ts'
import { exampleLabChanges, type ExampleScenario } from './changes.ts'

export interface ExampleServers {
  readonly user: LabUser
  readonly nodes: ProxmoxNodes
  tunnel?: SshTunnel
  close(): Promise<void>
}

export async function bootExampleServers(scenario: ExampleScenario): Promise<ExampleServers> {
  const user = await createLabUser(null)
  cpSync(join(repositoryRoot, 'lab'), user.lab, { recursive: true })
  for (const { only = scenario, files } of exampleLabChanges) if (only === scenario) patchLabFiles(user.lab, files)

  const nodes = await bootLab(user.lab, { preinstall: false })
  await startNfsServer(nodes, { server: '203.0.113.50', exports: ['/backups'] })
  const mirror = await startPackageMirror(nodes, readTestBedSettings().archive)

  return {
    user,
    nodes,
    async close() {
      await this.tunnel?.close()
      mirror.close()
      await nodes.twin.close()
    },
  }
}

/** Applies a merge patch to each file. Null removes the file or folder. */
export function patchLabFiles(lab: string, files: LabValues): void {
  for (const [file, patch] of Object.entries(files)) {
    const path = join(lab, file)
    if (patch === null) {
      rmSync(path, { recursive: true })
    } else {
      const old = existsSync(path) ? (parse(readFileSync(path, 'utf8')) as LabValues) : {}
      writeFileSync(path, stringify(applyMergePatch(old, patch)))
    }
  }
}

export async function deployByPage(servers: ExampleServers): Promise<void> {
  const { user, nodes } = servers
  await typeSteps([...pinNodesSteps, ...readSection(rentedLabPage, 'Deploy')], createWorkstation(user, nodes))
  assert.match((await user.quorate('deploy --apply')).output, 'nothing to do, so nothing was written')

  const pve3 = '192.0.2.13'
  assert.equal(await listAnsweringPorts(nodes, 'pve3', pve3), ['tcp 22'])
  servers.tunnel = await openWebInterfaceTunnel(nodes, pve3)
}

export const testPassword = (name: string): string => `of-${name}`

/** Follows "Add a person" in docs/examples/rented-lab.md, for Anna and Ben. */
export async function addPeople(nodes: ProxmoxNodes): Promise<void> {
  const guide = readPage(rentedLabPage)
  const [person, newGroup, newMember] = guide.match(/(?<=```ldif\n)[^`]+/g) ?? []
  const commands = (guide.match(/(?<=^\$ )ldap.*/gm) ?? []).join('\n')

  for (const [index, name] of ['anna', 'ben'].entries()) {
    const script = `cd; cat >anna.ldif <<END\n${person}\n${index === 0 ? newGroup : newMember}END\n${commands}\n`
      .replaceAll('anna', name)
      .replace('10001', String(10_001 + index))
      .replace(' -S ', ` -s ${testPassword(name)} `)
    const { exit, stderr } = await nodes.run('pve2', 'lxc-attach -n 107 -- sh -e', script)
    assert.is(exit, 0, stderr)
  }

  await nodes.sh('pve2', /`(pveum .*?)`/.exec(guide)?.[1] ?? 'false')
}
