/** A lab with one Debian server, on which a test deploys applications through the command line. */
import * as assert from 'uvu/assert'
import { waitUntil } from '../../rehearsal/machines/inside/wait-until.ts'
import { execute } from '../../vm/harness/execute.ts'
import type { Network } from '../../vm/harness/network.ts'
import type { LabChanges, Workstation } from '../../vm/workstation.ts'

/** A VM or a rehearsal host. It has no Docker at first. */
export interface DockerServer {
  readonly address: string
  readonly identity: string
  readonly network: Pick<Network, 'inside'>
  /** The manifests that the registry was asked for. */
  readonly pulls: readonly string[]
  sh(script: string): Promise<string>
  /** Cuts the power, and boots again. */
  powerCycle(): Promise<void>
}

export type DockerLab = ReturnType<typeof openDockerLab>

export function openDockerLab(server: DockerServer, workstation: Workstation) {
  const quorate = (...words: string[]) => workstation.quorate(...words, '--identity', server.identity)
  const get = (path: string) =>
    execute(server.network.inside(['curl', '-fsS', '-m', '10', '--noproxy', '*', `http://${server.address}:${path}`]))

  async function deploy(exit = 0, ...options: string[]): Promise<string> {
    const result = await quorate('deploy', '--apply', ...options)
    assert.is(result.exit, exit, 'the exit code of the deployment above')
    return result.output
  }

  return {
    ...server,
    workstation,
    quorate,
    deploy,
    /** Commits the files, and deploys them. */
    async merge(files: LabChanges, exit = 0, ...options: string[]): Promise<string> {
      await workstation.commit('Change the lab', files)
      return await deploy(exit, ...options)
    },
    /** Writes the files, and sets the secrets that they use. */
    async edit(files: LabChanges, secrets: Record<string, string>): Promise<void> {
      await workstation.write(files)
      for (const [id, value] of Object.entries(secrets)) await workstation.setSecret(id, value)
    },
    revert: () => workstation.git('revert', '--no-edit', 'HEAD'),
    /** `path` starts with the port. */
    async expectAnswer(path: string, text: string): Promise<void> {
      await waitUntil(() => get(path).then(() => true), 300)
      assert.is(await get(path), text)
    },
    /** The ID of each running container, by its name. */
    async listContainers(): Promise<Record<string, string>> {
      const lines = await server.sh("docker ps --format '{{.Names}} {{.ID}}'")
      return Object.fromEntries(lines.split('\n').flatMap((line) => (line === '' ? [] : [line.split(' ')])))
    },
  }
}

export function listReplaced(before: Record<string, string>, after: Record<string, string>): string[] {
  return Object.keys({ ...before, ...after })
    .filter((name) => before[name] !== after[name])
    .toSorted()
}

/** The tag lets the server take the place of the guide's VM. */
export async function tagAsDockerHost(workstation: Workstation, node: string, ports: string): Promise<void> {
  assert.is((await workstation.quorate('secrets', 'keygen')).exit, 0)
  const nodeFile = `nodes/${node}.yaml`
  await workstation.commit('Prepare the server for applications', {
    [nodeFile]: `${await workstation.read(nodeFile)}tags: [docker]\n`,
    'services/firewall.yaml': `hosts: [nodes]\nflows: { web: { from: [anywhere], to: [${node}], tcp: ${ports} } }\n`,
  })
}
