/**
 * A test client in a guest network that uses the offered services several times per second. It runs as a separate
 * process in its own network namespace.
 */
import { spawn } from 'node:child_process'
import { Resolver } from 'node:dns/promises'
import { text } from 'node:stream/consumers'
import { setTimeout as sleep } from 'node:timers/promises'
import type { ClientFacingService } from '../../../../renderers/renderer.ts'
import { recordUntilStopped } from '../run-process.ts'
import { probeTcpPort } from '../machines/wait.ts'
import { createDhcpClient, type DhcpLease } from './dhcp-client.ts'
import type { AvailabilitySample, SampleSeries } from './series.ts'

/** The client-facing services that the test client checks with a request. Plain addresses are pinged instead. */
export type RequestedOffer = Extract<ClientFacingService, { readonly kind: 'names' | 'leases' | 'port' }>

export interface RehearsalTestClientProcess {
  stop(): Promise<readonly SampleSeries[]>
}

/** The MAC address for DHCP requests. Nothing else in the rehearsal uses it. */
const mac = '02:71:75:6f:72:01'

interface CheckResult extends AvailabilitySample {
  readonly index: number
}

/** The interval between checks and the timeout of each check, by kind of service. */
const timing = {
  names: { intervalMs: 100, timeoutMs: 1000 },
  leases: { intervalMs: 500, timeoutMs: 2000 },
  port: { intervalMs: 200, timeoutMs: 1000 },
}

/**
 * Starts `argv` in the client's namespace. The program must run `runTestClientRequestLoop` on its standard input and
 * output.
 */
export function spawnRehearsalTestClient(
  argv: readonly string[],
  namespace: string,
  offers: readonly RequestedOffer[],
): RehearsalTestClientProcess {
  const child = spawn('ip', ['netns', 'exec', namespace, ...argv], { stdio: ['pipe', 'pipe', 'inherit'] })
  const stop = recordUntilStopped(child)
  child.stdin.on('error', () => child.stdin.destroy())
  child.stdin.end(JSON.stringify(offers))
  return {
    async stop() {
      const lines = (await stop('SIGKILL')).split('\n').slice(0, -1)
      const results = lines.map((line) => JSON.parse(line) as CheckResult)
      return offers.map((offer, index) => ({
        id: offer.title,
        kind: 'offer',
        intervalMs: timing[offer.kind].intervalMs,
        samples: results
          .filter((result) => result.index === index)
          .map(({ at, isUp }): AvailabilitySample => ({ at, isUp }))
          .toSorted((a, b) => a.at - b.at),
      }))
    },
  }
}

/**
 * Runs in the child process. Reads the services to test from `input`, and checks each one repeatedly until the process
 * is killed.
 */
export async function runTestClientRequestLoop(
  input: NodeJS.ReadableStream,
  print: (line: string) => void,
): Promise<void> {
  const offers = JSON.parse(await text(input)) as readonly RequestedOffer[]
  await Promise.all(
    offers.map(async (offer, index) => {
      const check = await createCheck(offer)
      const { intervalMs } = timing[offer.kind]
      for (;;) {
        const at = Date.now()
        // Do not await the result, so that slow responses do not delay later checks.
        void check().then((isUp) => print(`${JSON.stringify({ index, at, isUp } satisfies CheckResult)}\n`))
        await sleep(intervalMs)
      }
    }),
  )
}

async function createCheck(offer: RequestedOffer): Promise<() => Promise<boolean>> {
  const { timeoutMs } = timing[offer.kind]
  if (offer.kind === 'port')
    return () => probeTcpPort({ host: offer.address, port: offer.port, timeout: timeoutMs }, 'connect')
  if (offer.kind === 'names') {
    // Try each server twice, as a guest's resolver does (resolv.conf(5), attempts). c-ares shortens its timeout to 250
    // ms only if responses are fast.
    const resolver = new Resolver({ timeout: timeoutMs, tries: 2 })
    resolver.setServers(offer.addresses.map((address) => (address.includes(':') ? `[${address}]` : address)))
    const isIpv6 = offer.addresses[0]?.includes(':') === true
    const check = isIpv6 ? () => resolver.resolve6(offer.name) : () => resolver.resolve4(offer.name)
    return async () => (await check().catch(() => [])).length > 0
  }
  const client = await createDhcpClient(mac)
  let lease: Promise<DhcpLease | null> | null = null
  return async () => {
    // The first lease takes a few seconds, because the server checks that the address is free.
    lease ??= client.acquire(6000)
    const current = await lease
    if (current !== null) return client.renew(current, timeoutMs)
    lease = null
    return false
  }
}
