/** Runs Debian's pebble, a complete ACME authority, with its DNS server. Call it only inside a network namespace. */
import { execFileSync, spawn, type ChildProcess } from 'node:child_process'
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'

export const pebblePrograms = ['pebble', 'pebble-challtestsrv', 'openssl', 'curl'] as const

export interface PebbleOptions {
  /** For pebble's files. It is created. */
  readonly folder: string
  /** The only address that pebble and its DNS server listen on. */
  readonly address: string
  /** A command that enters the namespace with that address, such as "ip netns exec wan.". */
  readonly enter?: readonly string[]
  /** The address that all names resolve to. */
  readonly resolvesTo: string
  /** "address:port" of another DNS server that pebble asks instead of its own. */
  readonly dnsServer?: string
  /** The percentage of valid nonces that pebble rejects. Default: 0. */
  readonly rejectedNonces?: number
  readonly lifetimeSeconds?: number
}

export interface Pebble {
  readonly directory: string
  /** The root of the directory's own TLS certificate, in PEM. A lab names it as "caFile". */
  readonly directoryRoot: string
  /** The root of the certificates that pebble issues, in PEM. */
  readonly issuingRoot: string
  /** The URL of the DNS server's API, which takes POST /set-txt and /clear-txt. */
  readonly dnsApi: string
  /** The numbers so far, according to pebble's log. */
  counts(): { readonly orders: number; readonly certificates: number }
  resolve(name: string, address: string): void
  stop(): void
}

export function pebbleDirectoryUrl(address: string): string {
  return `https://${address}:14000/dir`
}

export async function startPebble(options: PebbleOptions): Promise<Pebble> {
  const { folder, address, enter = [], resolvesTo, dnsServer = `${address}:8053`, rejectedNonces = 0 } = options
  const [root, log] = [join(folder, 'root.pem'), join(folder, 'log')]
  const run = (...argv: readonly string[]) =>
    execFileSync('env', [...enter, ...argv], { encoding: 'utf8', stdio: ['ignore', 'pipe', 'pipe'] })
  const start = (...argv: readonly string[]): ChildProcess =>
    spawn('env', [...enter, 'sh', '-c', 'exec "$@" >>"$0" 2>&1', log, ...argv], { stdio: 'ignore' })
  const config = writeConfig(options)
  const unusedServers = ['-http01=', '-https01=', '-tlsalpn01=', '-defaultIPv6=']
  const listeners = [`-dns01=${address}:8053`, `-management=${address}:8055`]
  const settings = ['PEBBLE_VA_NOSLEEP=1', `PEBBLE_WFE_NONCEREJECT=${rejectedNonces}`, 'PEBBLE_AUTHZREUSE=0']
  const processes = [
    start('pebble-challtestsrv', ...unusedServers, ...listeners, `-defaultIPv4=${resolvesTo}`),
    start('env', ...settings, 'pebble', '-config', config, '-dnsserver', dnsServer),
  ]
  const dnsApi = `http://${address}:8055`
  const post = (path: string, body: object) => run('curl', '-sSf', '-d', JSON.stringify(body), `${dnsApi}${path}`)
  await retry(() => post('/clear-txt', { host: 'example.com.' }))
  const count = (text: string) => readFileSync(log, 'utf8').split(text).length - 1
  return {
    directory: pebbleDirectoryUrl(address),
    directoryRoot: readFileSync(root, 'utf8'),
    issuingRoot: await retry(() => run('curl', '-sSf', '--cacert', root, `https://${address}:15000/roots/0`)),
    dnsApi,
    counts: () => ({ orders: count('Added order'), certificates: count('Issued certificate serial') }),
    resolve(name, to) {
      post('/clear-a', { host: `${name}.` })
      post('/add-a', { host: `${name}.`, addresses: [to] })
    },
    stop() {
      for (const child of processes) child.kill('SIGKILL')
    },
  }
}

/** Returns the path of the configuration. The directory's certificate is its own root. */
function writeConfig({ folder, address, lifetimeSeconds = 90 * 86_400 }: PebbleOptions): string {
  mkdirSync(folder, { recursive: true })
  const [certificate, privateKey] = [join(folder, 'root.pem'), join(folder, 'key.pem')]
  const key = ['-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:P-256', '-nodes', '-keyout', privateKey]
  const subject = ['-subj', '/CN=pebble', '-addext', `subjectAltName=IP:${address}`]
  execFileSync('openssl', ['req', '-x509', ...key, ...subject, '-days', '2', '-out', certificate], { stdio: 'ignore' })
  const pebble = {
    listenAddress: `${address}:14000`,
    managementListenAddress: `${address}:15000`,
    certificate,
    privateKey,
    httpPort: 80,
    tlsPort: 443,
    certificateValidityPeriod: lifetimeSeconds,
  }
  writeFileSync(join(folder, 'config.json'), JSON.stringify({ pebble }))
  return join(folder, 'config.json')
}

async function retry(attempt: () => string): Promise<string> {
  for (let left = 600; ; left -= 1) {
    try {
      return attempt()
    } catch (error) {
      if (left === 0) throw error
      await sleep(200)
    }
  }
}
