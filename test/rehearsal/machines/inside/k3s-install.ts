/** A program for `runTwinProgram`. Serves a test double of k3s under GitHub's name, inside the test's own network. */
import { createHash } from 'node:crypto'
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { createServer } from 'node:https'
import * as assert from 'uvu/assert'
import { k3sBinaryUpgradeSpec } from '../../../../renderers/k3s/upgrade.ts'
import type { DeployOutcome } from '../../../../scripts/lib/engine/outcome.ts'
import { runProcessOrThrow } from '../../../../scripts/lib/rehearsal/run-process.ts'
import { useOnlyArchiveScript } from '../../../tools/debian-archive.ts'
import { renderEdited, type LabEdit } from '../../edited-lab.ts'
import { local, startOperatedTwin } from './operator.ts'
import type { TwinProgramInput } from './test-twin.ts'
import { waitUntil } from './wait-until.ts'

const input = JSON.parse(process.argv[2] ?? '') as TwinProgramInput
const operator = await startOperatedTwin(async (stage) => {
  const { root } = stage.context.twin.machine('n1')
  await runProcessOrThrow(['mount', '--bind', '--read-only', input.images['archive']!.folder, `${root}/mnt`])
  await runProcessOrThrow(['chroot', root, 'sh', '-ec', useOnlyArchiveScript('/mnt')])
})
const { context, twin, base, folder, changed, sideOf, setSecret, pass } = operator
const sh = (script: string): Promise<string> => operator.sh('n1', script)

/** The deployer's address in the test's network namespace. */
const address = '198.18.0.2'
const [first, second] = ['v1.33.5+k3s1', 'v1.34.1+k3s1'] as const

/** Like k3s, the main process tells systemd when it is ready. */
const formatDouble = (version: string): string => `#!/bin/sh
case $* in
--version) echo 'k3s version ${version}' ;;
server) exec perl -MSocket -e 'socket S, AF_UNIX, SOCK_DGRAM, 0; send S, "READY=1", 0, pack_sockaddr_un($ENV{NOTIFY_SOCKET}); sleep' ;;
*readyz) systemctl is-active --quiet k3s && echo ok ;;
*) echo 'n1 Ready control-plane,etcd 1m ${version}' ;;
esac
`

await local(`cd '${folder}'; openssl req -x509 -newkey rsa:2048 -nodes -keyout release.key -out release.crt \
  -subj /CN=github.com -addext subjectAltName=DNS:github.com`)
const tls = { key: readFileSync(`${folder}/release.key`), cert: readFileSync(`${folder}/release.crt`, 'utf8') }
const server = createServer(tls, ({ url = '' }, response) => {
  const version = [first, second].find((each) => url.startsWith(`/k3s-io/k3s/releases/download/${each}/k3s`))
  if (version === undefined) response.writeHead(404).end()
  else response.end(formatDouble(version))
})
await once(server.listen(443, address), 'listening')
await sh(`echo '${address} github.com' >>/etc/hosts; mkdir -p /usr/local/share/ca-certificates
  echo '${tls.cert}' >/usr/local/share/ca-certificates/release.crt`)

function withRelease(version: string): readonly LabEdit[] {
  const release = { version, sha256: [createHash('sha256').update(formatDouble(version)).digest('hex')] }
  return [['services/k3s.yaml', null, JSON.stringify({ network: 'lan', servers: ['n1'], release })]]
}

async function deploy(edits: readonly LabEdit[], failureCode?: string): Promise<DeployOutcome> {
  const options = { previous: base, adopt: false, without: [] }
  const outcome = await context.deploy(sideOf(await changed(edits)), options, context.reportEvent).outcome
  assert.is(outcome!.failure?.code, failureCode, JSON.stringify(outcome?.failure))
  return outcome!
}

const queryUnit = (): Promise<string> => sh('echo $(systemctl is-active k3s) $(systemctl is-enabled k3s)')

context.reportStage('an unknown version installs nothing, and the corrected one runs')
setSecret('text', 'k3s.token', '0123456789abcdef0123456789abcdef')
const { failure } = await deploy(withRelease('v1.33.99+k3s1'), 'program-install-failed')
assert.match(`${failure?.what} ${failure?.next}`, /404.*"release\.version"/)
assert.is(await sh('find /usr/local/bin /etc/systemd/system -name "k3s*"'), '')
await deploy(withRelease(first))
assert.is(await queryUnit(), 'active enabled')
assert.is(await sh('systemd-analyze verify k3s.service k3s-agent.service 2>&1'), '')

context.reportStage("a deployment keeps the installed release, and upkeep's command replaces it")
assert.equal((await deploy(withRelease(second))).steps, [])
assert.match(await sh('/usr/local/bin/k3s --version'), first)
const { lab } = await renderEdited(input.lab, [...input.edits, ...withRelease(second)])
assert.is((await twin.machine('n1').exec([...k3sBinaryUpgradeSpec(lab)!.install('n1')])).exit, 0)

context.reportStage('k3s starts after a power cut, and a revert stops it and keeps the binary')
await twin.powerOff('n1')
await twin.powerOn('n1')
await waitUntil(async () => (await queryUnit()) === 'active enabled')
await deploy([], 'no-safe-order')
operator.acceptOutage('k3s.server')
await deploy([])
assert.is(await queryUnit(), 'inactive disabled')
assert.match(await sh('/usr/local/bin/k3s --version'), second)
await pass()
