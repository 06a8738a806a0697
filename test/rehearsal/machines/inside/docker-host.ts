/** What Docker needs on a rehearsal host: a runtime that works there, and a registry. */
import { createHash } from 'node:crypto'
import { once } from 'node:events'
import { mkdirSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import { gzipSync } from 'node:zlib'

/** The deployer's address in the test's network namespace. */
const address = '198.18.0.2'

/** The machine may create neither cgroups nor keyrings, so the containers run without them. */
export function configureDocker(root: string): void {
  const runtime = `#!/bin/sh
for word; do shift; set -- "$@" "$word"; [ "$word" != create ] || set -- "$@" --no-new-keyring; done
exec crun --cgroup-manager=disabled "$@"\n`
  const config = {
    runtimes: { plain: { path: '/usr/local/bin/runtime' } },
    'default-runtime': 'plain',
    'exec-opts': ['native.cgroupdriver=cgroupfs'],
    'registry-mirrors': [`http://${address}:5000`],
  }

  mkdirSync(`${root}/etc/docker`, { recursive: true })
  writeFileSync(`${root}/usr/local/bin/runtime`, runtime, { mode: 0o755 })
  writeFileSync(`${root}/etc/docker/daemon.json`, JSON.stringify(config))
}

const digestOf = (bytes: Buffer) => `sha256:${createHash('sha256').update(bytes).digest('hex')}`

/** A test double of Docker Hub. Every image has the files of the tar archive `layer`, and the command of its tag. */
export async function startRegistry(layer: Buffer, commands: Record<string, readonly string[]>): Promise<void> {
  const objects = new Map([['', { mediaType: 'application/json', bytes: Buffer.from('{}') as Buffer }]])
  const store = (type: string, content: Buffer | object, ...tags: string[]) => {
    const bytes = Buffer.isBuffer(content) ? content : Buffer.from(JSON.stringify(content))
    const mediaType = `application/vnd.oci.image.${type}`
    for (const name of [digestOf(bytes), ...tags]) objects.set(name, { mediaType, bytes })
    return { mediaType, digest: digestOf(bytes), size: bytes.length }
  }

  const layers = [store('layer.v1.tar+gzip', gzipSync(layer))]
  const system = { os: 'linux', architecture: process.arch.replace('x64', 'amd64') }
  const rootfs = { type: 'layers', diff_ids: [digestOf(layer)] }
  for (const [tag, Cmd] of Object.entries(commands)) {
    const config = store('config.v1+json', { ...system, rootfs, config: { Cmd, StopSignal: 'SIGKILL' } })
    store('manifest.v1+json', { schemaVersion: 2, config, layers }, tag)
  }

  const server = createServer(({ url = '' }, response) => {
    const found = objects.get(url.replace(/\?.*/, '').replace(/.*\//, ''))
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
}
