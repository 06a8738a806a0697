/**
 * Runs all samplers of a rehearsal: probes inside the hosts, pings between nodes, and service requests from test
 * clients.
 */
import { spawn } from 'node:child_process'
import type { Group } from '../../../../renderers/renderer.ts'
import type { RehearsalEnvironment } from '../twin.ts'
import { testClientNetnsName } from '../machines/network-commands.ts'
import type { TwinTopology, NodeNetworkPingTarget } from '../machines/topology.ts'
import { recordUntilStopped } from '../run-process.ts'
import {
  planHostHealthSampling,
  startHostHealthSampler,
  type HostHealthSampler,
  type AgreementHistory,
  type RehearsalSamples,
} from './host-sampler.ts'
import type { SampleSeries, AvailabilitySample } from './series.ts'
import { spawnRehearsalTestClient, type RequestedOffer, type RehearsalTestClientProcess } from './test-client.ts'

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

export function startRehearsalSampler(options: RehearsalSamplerOptions): RehearsalSampler {
  const { twin, topology, groups, clientCommand } = options
  const hosts: HostHealthSampler[] = []
  const plans = planHostHealthSampling(groups)
  const resume = (host: string) => {
    for (const own of plans) if (own.host === host) hosts.push(startHostHealthSampler(twin.machine(host), own))
  }
  for (const { host } of plans) if (twin.machine(host).isOn) resume(host)

  const pings: { id: string; kind: SampleSeries['kind']; ping: PingSampler }[] = []
  for (const target of topology.attachments) pings.push({ id: target.id, kind: 'attachment', ping: pingNode(target) })
  const offers = groups.flatMap((group) => group.offers ?? [])
  const clients: RehearsalTestClientProcess[] = []
  for (const { network } of topology.testClients) {
    const namespace = testClientNetnsName(network)
    const pingOffer = (id: string, ip: string) =>
      pings.push({ id, kind: 'offer', ping: startPingSampler(namespace, ip) })
    const requested: RequestedOffer[] = []
    for (const offer of offers.filter((candidate) => candidate.network === network)) {
      if (offer.kind === 'address') pingOffer(offer.title, offer.address)
      else if (offer.kind === 'way-out') pingOffer(offer.title, topology.internetAddress)
      else requested.push(offer)
    }
    if (requested.length > 0) clients.push(spawnRehearsalTestClient(clientCommand, namespace, requested))
  }

  const stop = async (): Promise<RehearsalSamples> => {
    const [probed, pinged, requested] = await Promise.all([
      Promise.all(hosts.map((sampler) => sampler.stop())),
      Promise.all(
        pings.map(async ({ id, kind, ping }) => ({ id, kind, intervalMs: pingIntervalMs, samples: await ping.stop() })),
      ),
      Promise.all(clients.map((sampler) => sampler.stop())),
    ])
    return {
      series: [...joinSeries(probed.flatMap(({ series }) => series)), ...pinged, ...requested.flat()],
      agreementHistories: joinAgreementHistories(probed.flatMap(({ agreementHistories }) => agreementHistories)),
    }
  }
  return { resume, stop }
}

function pingNode({ address, from }: NodeNetworkPingTarget): PingSampler {
  const pings = (from.length === 0 ? [null] : from).map((namespace) => startPingSampler(namespace, address))
  return { stop: async () => mergePingSamples(await Promise.all(pings.map((ping) => ping.stop()))) }
}

/** A node's address counts as up while any neighbour reaches it, because a neighbour may be down itself. */
function mergePingSamples(all: readonly (readonly AvailabilitySample[])[]): readonly AvailabilitySample[] {
  const samples = all.flat().toSorted((a, b) => a.at - b.at)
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
function joinSeries(series: readonly SampleSeries[]): readonly SampleSeries[] {
  const byId = Map.groupBy(series, ({ id }) => id)
  return [...byId.values()].map((parts) => ({ ...parts[0]!, samples: parts.flatMap(({ samples }) => samples) }))
}

function joinAgreementHistories(histories: readonly AgreementHistory[]): readonly AgreementHistory[] {
  const byCheck = Map.groupBy(histories, ({ group, title, host }) => JSON.stringify([group, title, host]))
  return [...byCheck.values()].map((parts) => ({ ...parts[0]!, readings: parts.flatMap(({ readings }) => readings) }))
}

export interface PingSampler {
  /** Stops pinging and returns the samples. */
  stop(): Promise<readonly AvailabilitySample[]>
}

export const pingIntervalMs = 100

/** Pings continuously. A null `namespace` means the namespace of this process. */
export function startPingSampler(namespace: string | null, address: string): PingSampler {
  const ping = ['ping', '-n', '-D', '-i', String(pingIntervalMs / 1000), address]
  const [program = '', ...args] = namespace === null ? ping : ['ip', 'netns', 'exec', namespace, ...ping]
  const started = Date.now()
  const stop = recordUntilStopped(spawn(program, args, { stdio: ['ignore', 'pipe', 'ignore'] }))
  return { stop: async () => parsePingSamples(await stop('SIGINT'), started) }
}

/**
 * Parses the output of iputils `ping -D`. Each reply has a timestamp and a round-trip time, and a missing sequence
 * number is a lost packet.
 */
export function parsePingSamples(text: string, started: number): readonly AvailabilitySample[] {
  const replies = new Map<number, number>()
  const reply = /^\[(\d+\.\d+)\] \d+ bytes from .*icmp_seq=(\d+) .*time=([\d.]+) ms$/gm
  for (const [, seconds, sequence, roundTripMs] of text.matchAll(reply))
    replies.set(Number(sequence), Number(seconds) * 1000 - Number(roundTripMs))
  const sent = Number(/^(\d+) packets transmitted/m.exec(text)?.[1] ?? Math.max(0, ...replies.keys()))
  const samples: AvailabilitySample[] = []
  let last = started - pingIntervalMs
  for (let sequence = 1; sequence <= sent; sequence += 1) {
    const sentAt = replies.get(sequence)
    last = sentAt ?? last + pingIntervalMs
    samples.push({ at: last, isUp: sentAt !== undefined })
  }
  return samples
}
