/** Runs `quorate deploy --apply --json` once, with at most one fault, and records what it said and sent. */
import { setTimeout as wall } from 'node:timers/promises'
import type { HostTransport } from '../../../scripts/cli/host-transport.ts'
import { runDeployCommand } from '../../../scripts/commands/deploy.ts'
import type { DeployOutcome } from '../../../scripts/lib/engine/outcome.ts'
import { createSshConnector } from '../../../scripts/lib/ssh/connector.ts'
import { parseKnownHosts } from '../../../scripts/lib/ssh/known-hosts.ts'
import type { SimulatedLab } from '../../../scripts/lib/simulator/lab.ts'
import { recordingTerminal } from '../../tools/recording-terminal.ts'
import { killableDeployer } from '../faults/disturbance.ts'
import { recordChangingCalls, type ChangingCall } from '../../hosts/changing-calls.ts'
import { plainDeployOptions } from '../labs/git-lab.ts'
import { startProxmoxFault, type ProxmoxFault } from './proxmox-fault.ts'
import type { DeployCommandOptions } from '../../../scripts/cli/deploy-lab.ts'

export type DeployerFlags = Partial<
  Pick<DeployCommandOptions, 'at' | 'adopt' | 'override' | 'acceptLoss' | 'backupFirst' | 'postponeRestarts'>
>

/** The deployer dies before or during the message that follows its `nth` changing call. */
export interface DeployerKill {
  readonly how: 'killed'
  readonly nth: number
  readonly when: 'before' | 'during'
}

export type RunFault = ProxmoxFault | DeployerKill

export interface DeployerRun {
  /** Null if the deployer was killed. */
  readonly outcome: DeployOutcome | null
  /** The progress and the outcome. */
  readonly printed: string
  readonly calls: readonly ChangingCall[]
  /** False if the run ended before it met its fault. */
  readonly wasDisturbed: boolean
}

export async function runDeployer(
  { hosts, lab }: { readonly hosts: SimulatedLab; readonly lab: string },
  flags: DeployerFlags,
  fault: RunFault | null,
): Promise<DeployerRun> {
  const { transport, death, listCalls } = createTransport(hosts, fault?.how === 'killed' ? fault : null)
  const endFault = fault === null || fault.how === 'killed' ? null : startProxmoxFault(hosts, fault)
  const { printed, terminal } = recordingTerminal()
  const options = { ...plainDeployOptions, lab, apply: true, json: true, ...flags }
  const ending = Promise.race([death, runDeployCommand(options, terminal, transport)])
  await Promise.allSettled([ending])
  const wasHit = (await endFault?.()) === true
  const exit = await ending
  return {
    outcome: exit === null ? null : (JSON.parse(printed.out) as DeployOutcome),
    printed: printed.note + printed.out,
    calls: listCalls(),
    wasDisturbed: wasHit || exit === null,
  }
}

export function createTransport(hosts: SimulatedLab, kill: DeployerKill | null) {
  const access = { knownHosts: parseKnownHosts(hosts.knownHosts), identity: { privateKey: hosts.privateKey } }
  const recordings: (readonly ChangingCall[])[] = []
  const listCalls = () => recordings.flat()
  const { promise: death, resolve: signalDeath } = Promise.withResolvers<null>()
  const transport: HostTransport = {
    clock: hosts.clock,
    connect(routes) {
      const recording = recordChangingCalls(createSshConnector({ ...access, routes, dial: hosts.dial }))
      recordings.push(recording.calls)
      const deployer = killableDeployer(recording.connect)
      void deployer.death.then(signalDeath)
      return Promise.resolve(
        deployer.connect(async (_message, send) => {
          if (kill === null || listCalls().length < kill.nth) return await send()
          if (kill.when === 'during') await Promise.race([Promise.allSettled([send()]), wall(30)])
          return await deployer.die()
        }),
      )
    },
  }
  return { transport, death, listCalls }
}
