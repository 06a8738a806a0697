/**
 * One host of the lab "certified" in the current network namespace, with the real HAProxy, dehydrated and pebble.
 * systemctl is a test double that records its arguments.
 */
import { spawn, spawnSync } from 'node:child_process'
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import * as assert from 'uvu/assert'
import { startPebble, type PebbleOptions } from '../../rehearsal/machines/acme/pebble.ts'

export const hostAddress = '192.0.2.11'
const stateFolder = '/var/lib/quorate/acme/wiki'

/** `root` has the host's files. The namespace must have empty folders at /run and /var/lib. */
export async function startClientHost(root: string, options: Partial<PebbleOptions>) {
  const folder = join(root, 'etc/quorate/acme')
  const pebble = await startPebble({ folder: '/run/pebble', address: '127.0.0.1', resolvesTo: hostAddress, ...options })
  const configFile = join(folder, 'certificates/wiki.json')
  const configure = (changes: object) =>
    writeFileSync(configFile, JSON.stringify({ ...JSON.parse(readFileSync(configFile, 'utf8')), ...changes }))
  writeFileSync(join(folder, 'roots.pem'), pebble.directoryRoot)
  configure({ directory: pebble.directory, hasPrivateRoots: true })
  mkdirSync('/run/bin')
  const systemctl = '#!/bin/sh\necho "$*" >>/run/systemctl.log\n[ ! -e /run/broken ] || { echo broken >&2; exit 1; }\n'
  writeFileSync('/run/bin/systemctl', systemctl, { mode: 0o755 })
  await startHaproxy(root)
  const env = { PATH: `/run/bin:${process.env['PATH']}` }
  return {
    pebble,
    configure,
    client(...args: readonly string[]) {
      const result = spawnSync('python3', [join(folder, 'client.py'), ...args], { env, encoding: 'utf8' })
      return { exit: result.status, out: `${result.stdout}${result.stderr}` }
    },
    /** Null if the file is absent. */
    state: (file: string) => readIfPresent(join(stateFolder, file)),
    reloads: () => (readIfPresent('/run/systemctl.log') ?? '').split('\n').length - 1,
  }
}

export type ClientHost = Awaited<ReturnType<typeof startClientHost>>

/** Returns the body, followed by a space and the status. */
export function httpGet(name: string, path: string, address = hostAddress): string {
  const argv = ['-sg', '-w', ' %{http_code}', '-H', `Host: ${name}`, `http://${address}${path}`]
  return spawnSync('curl', argv, { encoding: 'utf8' }).stdout
}

async function startHaproxy(root: string): Promise<void> {
  const placeholders = [join(root, 'etc/haproxy/acme-placeholders.sh'), `${stateFolder}/server.pem`]
  assert.is(spawnSync('sh', placeholders).status, 0)
  // Root in a user namespace cannot switch to another user.
  const text = readFileSync(join(root, 'etc/haproxy/haproxy.cfg'), 'utf8')
  writeFileSync('/run/haproxy.cfg', text.replaceAll(/^ {4}(?:user|group|chroot) .*\n/gm, ''))
  mkdirSync('/run/haproxy')
  spawn('haproxy', ['-db', '-f', '/run/haproxy.cfg'], { stdio: 'ignore' })
  while (httpGet('example.com', '/').endsWith('000')) await sleep(100)
}

function readIfPresent(path: string): string | null {
  return existsSync(path) ? readFileSync(path, 'utf8') : null
}
