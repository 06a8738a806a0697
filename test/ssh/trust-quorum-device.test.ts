/** `quorate trust` offers the quorum device's host key, but does not depend on it. */
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { listSshRouteEndpoints } from '../../scripts/lib/bundle/ssh-route.ts'
import { sshKeyFingerprint } from '../../scripts/lib/ssh/known-hosts.ts'
import { generateSshKeyPair } from '../../scripts/lib/simulator/ssh-server.ts'
import { runTrustCommand } from '../../scripts/commands/trust.ts'
import { recordingTerminal } from '../tools/recording-terminal.ts'
import { deviceAddress, pairLabFiles } from '../deployment/labs/quorum-device-lab.ts'
import { createTempFolder } from '../tools/folders.ts'

const newKey = () => Buffer.from(generateSshKeyPair().publicKey.split(' ')[1]!, 'base64')
const folder = createTempFolder()
const lab = join(folder, 'lab')

test('a quorum device needs neither SSH nor a pin, can be pinned by its address, and a changed key is an error', async () => {
  for (const name of ['nodes', 'services']) mkdirSync(join(lab, name), { recursive: true })
  const files = pairLabFiles('debian', `{ host: ${deviceAddress}, network: lan, ssh: { port: 2222 } }`)
  for (const [path, text] of Object.entries(files)) writeFileSync(join(lab, path), text)
  const keys = new Map(['n1', 'n2'].map((node) => [node, newKey()]))
  const trust = (...positionals: readonly string[]) =>
    runTrustCommand({ lab, json: false, positionals, replace: [] }, recordingTerminal().terminal, () =>
      Promise.resolve((host, route) => {
        const key = keys.get(host)
        const answer = key === undefined ? { keys: [], why: 'connection refused' } : { keys: [key], why: null }
        return Promise.resolve(listSshRouteEndpoints(route).map((endpoint) => ({ endpoint, ...answer })))
      }),
    )
  const confirmation = (host: string) => `${host}=${sshKeyFingerprint(keys.get(host)!)}`
  assert.is(await trust(confirmation('n1'), confirmation('n2')), 0)
  assert.equal([await trust(), await trust(deviceAddress)], [0, 4])
  keys.set(deviceAddress, newKey())
  assert.equal([await trust(), await trust(confirmation(deviceAddress))], [0, 0])
  assert.match(readFileSync(join(lab, 'known_hosts'), 'utf8'), `[${deviceAddress}]:2222 ssh-ed25519 `)
  keys.set(deviceAddress, newKey())
  assert.is(await trust(), 4)
})

test.run()
