/** A repository and simulated hosts, on which the real commands review and deploy each version of a scenario's lab. */
import { execFileSync } from 'node:child_process'
import { randomUUID } from 'node:crypto'
import { rmSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { generateIdentity, identityToRecipient } from 'age-encryption'
import * as assert from 'uvu/assert'
import { renderers } from '../../../renderers/index.ts'
import type { LabEffect } from '../../../renderers/renderer.ts'
import { mapValues } from '../../../renderers/shared/collections.ts'
import { stripChecksDemoCannotSimulate } from '../../../scripts/cli/demo/unsimulated-services.ts'
import { deployLab, type DeployCommandOptions } from '../../../scripts/cli/deploy-lab.ts'
import type { HostTransport } from '../../../scripts/cli/host-transport.ts'
import { runPlanCommand } from '../../../scripts/commands/plan.ts'
import type { LabRendering } from '../../../scripts/lib/bundle/rendering.ts'
import type { Rollout } from '../../../scripts/lib/rollout/rollout.ts'
import { inspectLabSecrets } from '../../../scripts/lib/secrets/lab-secrets.ts'
import { setSecretInSopsFile } from '../../../scripts/lib/secrets/set-secret.ts'
import { writeWithFolders } from '../../../scripts/lib/simulator/host-folder.ts'
import { createSshConnector } from '../../../scripts/lib/ssh/connector.ts'
import { parseKnownHosts } from '../../../scripts/lib/ssh/known-hosts.ts'
import { createFakeSecrets } from '../../../scripts/lib/secrets/fake-secrets.ts'
import { createTemporaryRepository } from '../../bundle/temporary-repository.ts'
import { startTestBench } from '../../deployment/bench.ts'
import { plainDeployOptions } from '../../deployment/labs/git-lab.ts'
import { simulateHa } from '../../deployment/labs/ha-lab.ts'
import { removeHostFolders } from '../../deployment/remove-hosts.ts'
import { createMemoryFolder } from '../../memory-folder.ts'
import { labValuesToSources, type LabValues } from '../../settings/lab-files.ts'
import { withExtraRequirements } from '../../settings/simulated-lab.ts'
import { renderLabValues } from '../../settings/state.ts'
import { recordingTerminal } from '../../tools/recording-terminal.ts'
import { openHostFolders } from './hosts.ts'

export type DeployedLab = Awaited<ReturnType<typeof startLab>>

export interface PlannedChange {
  readonly rollout: Rollout
  readonly effects: readonly LabEffect[]
}

/** Nothing is deployed yet, and no guest with `create` exists. */
export async function startLab(versions: readonly LabValues[]) {
  const rendering = mergeRenderings(versions.map(renderLabValues))
  const uncreatedGuests = Object.keys(rendering.guests ?? {})
  const bench = await startTestBench(rendering, 10, renderers, { proxmox: 'clustered', uncreatedGuests })
  const root = dirname(bench.lab.folder('pve1'))
  const hosts = openHostFolders(root)
  const hasHa = versions.some((files) => JSON.stringify(files).includes('"survives"'))
  if (hasHa) simulateHa(join(root, '.lab'), hosts.nodes)
  // The log of a new cluster is too short to show that it is stable.
  const acceptOutage = hasHa ? ['watchdog'] : []
  // A template or an image has the keys of its node.
  for (const name of uncreatedGuests)
    writeWithFolders(hosts.path(name, 'root/.ssh/authorized_keys'), hosts.pve('priv/authorized_keys'))

  const repository = await createLabRepository()
  const { lab } = repository
  const { clock, dial, knownHosts, privateKey } = bench.lab
  const access = { knownHosts: parseKnownHosts(knownHosts), identity: { privateKey }, dial, connectMs: 120_000 }
  const transport: HostTransport = {
    clock,
    connect: (routes) => Promise.resolve(createSshConnector({ ...access, routes })),
  }
  const copies = createMemoryFolder('quorate-claims-')

  /** Returns the progress and the report. Throws unless it succeeds, if need be with the losses that `review` announces. */
  const deploy = async (flags: Partial<DeployCommandOptions> = {}, review = ''): Promise<string> => {
    const { printed, terminal } = recordingTerminal({ columns: 1000 })
    const options = { ...plainDeployOptions, lab, apply: true, acceptOutage, ...flags }
    const exit = await deployLab(options, terminal, transport, stripChecksDemoCannotSimulate)
    const text = printed.note + printed.out
    if (exit === 0) return text

    const acceptLoss = /--accept-loss((?: \w+@\w+)+)/.exec(text)?.[1]?.trim().split(' ')
    if (acceptLoss === undefined || !review.includes('--accept-loss')) throw new Error(text.slice(-2000))
    return text + (await deploy({ ...flags, acceptLoss }))
  }

  return {
    hosts,
    commit: repository.commit,
    secretValue: repository.secretValue,
    /** What the review of the last commit is made of. */
    async plan(): Promise<PlannedChange> {
      const { printed, terminal } = recordingTerminal()
      assert.is(await runPlanCommand({ lab, base: 'HEAD~1', format: 'json', json: true }, terminal), 0, printed.out)
      return { effects: [], ...(JSON.parse(printed.out) as Pick<PlannedChange, 'rollout'>) }
    },
    deploy,
    /** Replaces the previous copy of that name. */
    copyHosts(name: string) {
      removeHostFolders(join(copies, name))
      execFileSync('cp', ['-a', root, join(copies, name)])
      return openHostFolders(join(copies, name))
    },
    async close() {
      await bench.close()
      await repository.remove()
      removeHostFolders(copies)
    },
  }
}

/** Has the first version of each host, with the packages and folders that any version needs. */
function mergeRenderings(all: readonly LabRendering[]): LabRendering {
  const isKnown = (vmid: number, guests: LabRendering['guests'] = {}) =>
    Object.values(guests).some((guest) => guest.vmid === vmid)
  let { hosts, guests } = all[0]!
  for (const later of all) {
    const added = Object.entries(later.guests ?? {}).filter(([, { vmid }]) => !isKnown(vmid, guests))
    guests = { ...guests, ...Object.fromEntries(added) }
    hosts = { ...hosts, ...Object.fromEntries(added.map(([name]) => [name, later.hosts[name]!])) }
  }
  const others = all.map((each) => each.hosts)
  return {
    ...all[0]!,
    hosts: mapValues(hosts, (bundle) => withExtraRequirements(bundle, others)),
    guests: guests ?? {},
  }
}

async function createLabRepository() {
  const repository = await createTemporaryRepository()
  const lab = join(repository.folder, 'lab')
  const identity = await generateIdentity()
  process.env['SOPS_AGE_KEY'] = identity
  await repository.write({ '.sops.yaml': `creation_rules: [{ age: ${await identityToRecipient(identity)} }]\n` })

  const fakeSecrets = createFakeSecrets()
  const secrets = new Map<string, string>()
  let paths: readonly string[] = []

  return {
    lab,
    remove: () => repository.remove(),
    secretValue: (id: string) => secrets.get(id) ?? '',
    async commit(files: LabValues) {
      for (const path of paths) rmSync(join(lab, path))
      paths = Object.keys(files)
      for (const { path, text } of labValuesToSources(files)) writeWithFolders(join(lab, path), text)

      for (const [id, { kind }] of Object.entries(renderLabValues(files).secrets)) {
        if (secrets.has(id)) continue
        // An API token's value must be a UUID.
        secrets.set(
          id,
          kind === 'text' ? randomUUID() : fakeSecrets.value(id, kind, kind.endsWith('key-pair') ? 'private' : 'whole'),
        )
        await setSecretInSopsFile(await inspectLabSecrets(lab), id, secrets.get(id)!)
      }
      await repository.commit({ '.gitignore': 'node_modules/\n' })
    },
  }
}
