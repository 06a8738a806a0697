import type { Probe } from '../renderer.ts'
import { unique } from '../shared/collections.ts'
import { defineProbe } from '../shared/model/defaults.ts'
import { formatSocketAddress, type HaproxySettings } from './settings.ts'

/**
 * Checks that no other process listens on the configured addresses, because `haproxy -c` does not try to bind them. The
 * reload would fail and the old worker would keep running, but no frontend would accept connections for 2.2 s while the
 * new worker waited for the port (measured with 2.6.12; test/renderers/daemons/haproxy-daemon.test.ts).
 */
export function haproxyPortsFreeProbe({ frontends, metrics }: HaproxySettings): Probe {
  const sockets = [...frontends.flatMap((frontend) => frontend.sockets), ...metrics]
  const endpoints = sockets.flatMap((socket) => [
    formatSocketAddress(socket),
    `*:${socket.port}`,
    formatSocketAddress({ ip: socket.ip.includes(':') ? '::' : '0.0.0.0', port: socket.port }),
  ])
  const patterns = unique(endpoints)
    .toSorted()
    .map((endpoint) => endpoint.replaceAll(/[.*[\]]/g, String.raw`\$&`))
  const listenLine = String.raw`^LISTEN\s+\d+\s+\d+\s+(?:${patterns.join('|')})\s+\S+(?!\S)`
  const foreignListenLine = String.raw`${listenLine}(?!\s+users:\(\("haproxy")`
  return defineProbe({
    title: 'nobody but haproxy listens where haproxy.cfg does',
    run: ['ss', '-Hltnp'],
    // Anchored at the start of the output. No matching line may belong to another process.
    stdout: String.raw`(?<![\s\S])(?![\s\S]*${foreignListenLine})`,
    quote: `${foreignListenLine}.*`,
  })
}
