/**
 * A test double of Docker Hub, with images that it builds from Debian's busybox. It knows tags, and ignores the names of
 * repositories. Run as a program, with the address to listen on and a Debian archive that has busybox-static. With a second
 * archive, it also has the images of ledger-images.ts.
 */
import { execFileSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import { once } from 'node:events'
import { createServer } from 'node:http'
import { gzipSync } from 'node:zlib'
import { buildLedgerLayer, ledgerConfigs } from './ledger-images.ts'

const [address = '', archive = '', ledgerArchive] = process.argv.slice(2)

/** Answers with its version, its password, the first version that used the volume, and its current settings. */
const serve = (version: string) => [
  '/bin/busybox',
  'sh',
  '-ec',
  `cd /var/lib/grafana; busybox mkdir -p api; [ -e first ] || echo ${version} >first; read first <first
  printf '%s %s %s' ${version} "$GF_SECURITY_ADMIN_PASSWORD" "$first" >api/health
  busybox ln -sf /etc/grafana/grafana.ini api/settings; exec busybox httpd -f -p 3000`,
]

const commands = {
  '12.1.0': serve('old'),
  '12.1.1': serve('new'),
  '12.6.6': ['/bin/busybox', 'sh', '-c', 'echo "cannot log in with $GF_SECURITY_ADMIN_PASSWORD" >&2; exit 7'],
  '1.0': ['/bin/busybox', 'sleep', '1d'],
}

const extractBusybox = `folder=$(mktemp -d); dpkg-deb --extract "$1"/busybox-static_*.deb "$folder"
tar -C "$folder/usr" -c bin/busybox; rm -r "$folder"`
const busyboxLayer = execFileSync('sh', ['-ec', extractBusybox, 'sh', archive], { maxBuffer: 2 ** 24 })

const digestOf = (bytes: Buffer) => `sha256:${createHash('sha256').update(bytes).digest('hex')}`
const objects = new Map([['', { mediaType: 'application/json', bytes: Buffer.from('{}') as Buffer }]])

function store(type: string, content: Buffer | object, ...tags: string[]) {
  const bytes = Buffer.isBuffer(content) ? content : Buffer.from(JSON.stringify(content))
  const mediaType = `application/vnd.oci.image.${type}`
  for (const name of [digestOf(bytes), ...tags]) objects.set(name, { mediaType, bytes })
  return { mediaType, digest: digestOf(bytes), size: bytes.length }
}

function storeImages(layer: Buffer, configs: Record<string, object>): void {
  const layers = [store('layer.v1.tar+gzip', gzipSync(layer, { level: 1 }))]
  const system = { os: 'linux', architecture: process.arch.replace('x64', 'amd64') }
  const rootfs = { type: 'layers', diff_ids: [digestOf(layer)] }
  for (const [tag, settings] of Object.entries(configs)) {
    const config = store('config.v1+json', { ...system, rootfs, config: settings })
    store('manifest.v1+json', { schemaVersion: 2, config, layers }, tag)
  }
}

const busyboxConfigs = Object.entries(commands).map(([tag, Cmd]) => [tag, { Cmd, StopSignal: 'SIGKILL' }] as const)
storeImages(busyboxLayer, Object.fromEntries(busyboxConfigs))
if (ledgerArchive !== undefined) storeImages(buildLedgerLayer(ledgerArchive), ledgerConfigs)

const server = createServer(({ url = '' }, response) => {
  const path = url.replace(/\?.*/, '')
  if (path.includes('/manifests/')) process.stdout.write(`${path}\n`)
  const found = objects.get(path.replace(/.*\//, ''))
  if (found === undefined) return void response.writeHead(404).end()
  const { mediaType, bytes } = found
  const headers = {
    'content-type': mediaType,
    'content-length': bytes.length,
    'docker-content-digest': digestOf(bytes),
  }
  response.writeHead(200, headers).end(bytes)
})
await once(server.listen(5000, address), 'listening')
process.stdout.write('ready\n')
