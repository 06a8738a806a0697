/** Runs the rendered DNS hooks against BIND and the test double of Cloudflare's API, in one network namespace. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { text as readText } from 'node:stream/consumers'
import * as assert from 'uvu/assert'
import type { ManagedFile } from '../../../renderers/renderer.ts'
import { systemPath } from '../../tools/system-path.ts'
import type { NamespaceResult } from '../daemons/namespace.ts'
import { cloudflareDoubleSettings, dnsAddresses, nameServerFiles } from './name-servers.ts'

export interface DnsNamespace {
  readonly folder: string
  /** A command that runs its arguments in the namespace. */
  readonly enter: readonly string[]
  run(...command: readonly string[]): Promise<NamespaceResult>
  /** Writes files below /etc/quorate. Every secret in them gets the value `secret`. */
  install(files: readonly ManagedFile[], secret: string): void
  /** The values of a TXT record at the provider's server, sorted. */
  values(name: string): Promise<readonly string[]>
  close(): Promise<void>
}

const cloudflareDoublePath = new URL('cloudflare-double.py', import.meta.url).pathname

const { down: _, ...served } = dnsAddresses
const env = { PATH: systemPath, LC_ALL: 'C' }

/** $1: the folder. $2: the test double. Ends, with everything that it started, when its input is closed. */
const start = `
ip link set lo up
for address in ${Object.values(served).join(' ')}; do ip address add "$address/8" dev lo; done
mount -t tmpfs tmpfs /mnt; mkdir /mnt/upper /mnt/work /mnt/upper/quorate
echo 'nameserver ${dnsAddresses.resolver}' >/mnt/upper/resolv.conf
mount -t overlay overlay -o lowerdir=/etc,upperdir=/mnt/upper,workdir=/mnt/work /etc
mount --bind "$1/etc/quorate" /etc/quorate
named -g -n 1 -c "$1/named.conf" >"$1/named.log" 2>&1 &
named=$!
python3 "$2" "$1/cloudflare.json" >"$1/cloudflare.log" 2>&1 &
double=$!
until grep -q ' running$' "$1/named.log" && ss -Hltn | grep -q ':8053 '; do
  kill -0 "$named" && kill -0 "$double" || { cat "$1"/*.log; exit 1; }
  sleep 0.1
done
echo ready
read -r _`

export async function startDnsNamespace(): Promise<DnsNamespace> {
  const folder = mkdtempSync(join(tmpdir(), 'quorate-test-'))
  mkdirSync(join(folder, 'etc/quorate'), { recursive: true })
  const serverFiles = {
    ...nameServerFiles(folder),
    'cloudflare.json': JSON.stringify(cloudflareDoubleSettings(folder)),
  }
  for (const [name, text] of Object.entries(serverFiles)) writeFileSync(join(folder, name), text)
  const args = ['-rnmp', '--fork', '--kill-child', 'sh', '-ec', start, 'sh', folder, cloudflareDoublePath]
  const holder = spawn('unshare', args, { env, stdio: ['pipe', 'pipe', 'inherit'] })
  const closed = once(holder, 'close')
  assert.is(String(await Promise.race([once(holder.stdout, 'data'), closed])), 'ready\n')
  const enter = ['nsenter', `-t${holder.pid}`, '-U', '-n', '-m', '--preserve-credentials']
  const run: DnsNamespace['run'] = async (...command) => {
    const child = spawn('env', [...enter, ...command], { env })
    child.stdin.end()
    const [stdout, stderr] = await Promise.all([readText(child.stdout), readText(child.stderr), once(child, 'close')])
    return { status: child.exitCode, stdout, stderr }
  }
  return {
    folder,
    enter,
    run,
    install(files, secret) {
      for (const { path, mode, text } of files) {
        mkdirSync(dirname(join(folder, path)), { recursive: true })
        const filled = text.map((piece) => (typeof piece === 'string' ? piece : secret)).join('')
        writeFileSync(join(folder, path), filled, { mode: Number.parseInt(mode, 8) })
      }
    },
    async values(name) {
      const { stdout } = await run('dig', `@${dnsAddresses.provider}`, '+short', name, 'TXT')
      return [...stdout.matchAll(/^"(.*)"$/gm)].map(([, value = '']) => value).toSorted()
    },
    async close() {
      holder.stdin.end()
      await closed
      rmSync(folder, { recursive: true, force: true })
    },
  }
}
