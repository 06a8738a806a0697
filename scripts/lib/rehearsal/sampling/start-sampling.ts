/**
 * Runs all samplers of a rehearsal: probes inside the hosts, pings between nodes, and service requests from test
 * clients.
 */
import type { Group, ClientFacingService } from '../../../../renderers/renderer.ts'
import type { RehearsalEnvironment } from '../twin.ts'
import { testClientNetnsName } from '../machines/network-commands.ts'
import type { TwinTopology } from '../machines/topology.ts'
import { unique } from '../../../../renderers/shared/collections.ts'
import {
  planHostHealthSampling,
  startHostHealthSampler,
  type HostHealthSampler,
  type AgreementHistory,
} from './host-sampler.ts'
import { pingIntervalMs, startPingSampler, type PingSampler } from './ping.ts'
import type { AvailabilityTimeSeries } from './series.ts'
import { spawnRehearsalTestClient, type RequestedOffer, type RehearsalTestClientProcess } from './test-client.ts'

export interface RehearsalSamples {
  readonly series: readonly AvailabilityTimeSeries[]
  readonly agreementHistories: readonly AgreementHistory[]
}

export interface RehearsalSampler {
  /** Resumes sampling on a machine that was powered on again. */
  resume(host: string): void
  /** Stops all samplers and returns their samples. */
  stop(): Promise<RehearsalSamples>
}

export interface RehearsalSamplerOptions {
  readonly twin: RehearsalEnvironment
  readonly topology: TwinTopology
  readonly groups: readonly Group[]
  /** The command that runs a test client. See `spawnRehearsalTestClient`. */
  readonly clientCommand: readonly string[]
}

/** Returns the client-facing services that cannot be tested because their network has no test client. */
export function clientServicesWithoutTestClient(
  groups: readonly Group[],
  { testClients }: TwinTopology,
): readonly ClientFacingService[] {
  return groups.flatMap(({ offers = [] }) =>
    offers.filter(({ network }) => !testClients.some((client) => client.network === network)),
  )
}

export function startRehearsalAvailabilitySampler({
  twin,
  topology,
  groups,
  clientCommand,
}: RehearsalSamplerOptions): RehearsalSampler {
  const hosts: HostHealthSampler[] = []
  const plans = planHostHealthSampling(groups)
  const resume = (host: string) => {
    for (const own of plans) if (own.host === host) hosts.push(startHostHealthSampler(twin.machine(host), own))
  }
  for (const { host } of plans) if (twin.machine(host).isOn) resume(host)

  const attachments = topology.attachments.map(({ id, address, from }) => ({
    id,
    pings: (from.length === 0 ? [null] : from).map((namespace) => startPingSampler(namespace, address)),
  }))
  const offers = groups.flatMap(({ offers: own = [] }) => own)
  const pinged: { readonly id: string; readonly ping: PingSampler }[] = []
  const clients: RehearsalTestClientProcess[] = []
  for (const { network } of topology.testClients) {
    const networkOffers = offers.filter((offer) => offer.network === network)
    const namespace = testClientNetnsName(network)
    for (const offer of networkOffers) {
      if (offer.kind === 'address') pinged.push({ id: offer.title, ping: startPingSampler(namespace, offer.address) })
      if (offer.kind === 'way-out')
        pinged.push({ id: offer.title, ping: startPingSampler(namespace, topology.internetAddress) })
    }
    const requested = networkOffers.filter(
      (offer): offer is RequestedOffer => offer.kind !== 'address' && offer.kind !== 'way-out',
    )
    if (requested.length > 0) clients.push(spawnRehearsalTestClient(clientCommand, namespace, requested))
  }

  return {
    resume,
    async stop() {
      const [hostSamples, attachmentSeries, pingSeries, clientSeries] = await Promise.all([
        Promise.all(hosts.map((sampler) => sampler.stop())),
        Promise.all(
          attachments.map(async ({ id, pings }): Promise<AvailabilityTimeSeries> => ({
            id,
            kind: 'attachment',
            intervalMs: pingIntervalMs,
            samples: mergePingSamples(
              (await Promise.all(pings.map((ping) => ping.stop()))).map((samples) => ({ samples })),
            ),
          })),
        ),
        Promise.all(
          pinged.map(async ({ id, ping }): Promise<AvailabilityTimeSeries> => ({
            id,
            kind: 'offer',
            intervalMs: pingIntervalMs,
            samples: await ping.stop(),
          })),
        ),
        Promise.all(clients.map((sampler) => sampler.stop())),
      ])
      return {
        series: [
          ...joinSeries(hostSamples.flatMap(({ series }) => series)),
          ...attachmentSeries,
          ...pingSeries,
          ...clientSeries.flat(),
        ],
        agreementHistories: joinAgreementHistories(hostSamples.flatMap(({ agreementHistories }) => agreementHistories)),
      }
    },
  }
}

/** A node's address counts as up while any neighbour reaches it, because a neighbour may be down itself. */
function mergePingSamples(all: readonly Pick<AvailabilityTimeSeries, 'samples'>[]): AvailabilityTimeSeries['samples'] {
  const samples = all.flatMap(({ samples: sourceSamples }) => sourceSamples).toSorted((a, b) => a.at - b.at)
  const successes = samples.filter(({ isUp }) => isUp)
  // A lost packet counts only if no other ping succeeded at about the same time.
  let next = 0
  return samples.filter(({ at, isUp }) => {
    while (next < successes.length && (successes[next]?.at ?? 0) < at - pingIntervalMs) next += 1
    const nearest = successes[next]
    return isUp || nearest === undefined || nearest.at > at + pingIntervalMs
  })
}

/** Joins a machine's series from before and after a power cycle. */
function joinSeries(series: readonly AvailabilityTimeSeries[]): readonly AvailabilityTimeSeries[] {
  const ids = unique(series.map(({ id }) => id))
  return ids.flatMap((id) => {
    const parts = series.filter((part) => part.id === id)
    const first = parts[0]
    return first === undefined ? [] : [{ ...first, samples: parts.flatMap(({ samples }) => samples) }]
  })
}

function joinAgreementHistories(agreementHistories: readonly AgreementHistory[]): readonly AgreementHistory[] {
  const keys = unique(agreementHistories.map(({ group, title, host }) => JSON.stringify([group, title, host])))
  return keys.flatMap((key) => {
    const parts = agreementHistories.filter(({ group, title, host }) => JSON.stringify([group, title, host]) === key)
    const first = parts[0]
    return first === undefined ? [] : [{ ...first, readings: parts.flatMap(({ readings }) => readings) }]
  })
}
