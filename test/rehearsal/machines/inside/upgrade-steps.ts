/**
 * A program for `runTwinProgram`. Release 0.3.0 deploys its Compose recipe behind the firewall, and this version takes
 * over by the changelog's steps.
 */
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import * as assert from 'uvu/assert'
import { runProcess, runProcessOrThrow } from '../../../../scripts/lib/rehearsal/run-process.ts'
import { recipeComposePath, recipeFiles } from '../../../applications/real/recipe.ts'
import { ownNetwork, startRegistry } from '../../../applications/real/start-registry.ts'
import { repositoryRoot } from '../../../conventions/source-tree.ts'
import { checkOutCommit } from '../../../release/versions.ts'
import { isOpen, listInterrupted } from '../../../release/watch-ports.ts'
import { useOnlyArchiveScript } from '../../../tools/debian-archive.ts'
import { Workstation } from '../../../vm/workstation.ts'
import { configureDocker, registryAddress } from './docker-host.ts'
import { local } from './operator.ts'
import { openTestTwin, type TwinProgramInput } from './test-twin.ts'
import { waitUntil } from './wait-until.ts'

const archive = (JSON.parse(process.argv[2] ?? '') as TwinProgramInput).images['archive']!.folder
const { context, folder } = await openTestTwin()
const { twin, reportStage } = context
const { root } = twin.machine('n1')
await runProcessOrThrow(['mount', '--bind', '--read-only', archive, `${root}/mnt`])
await runProcessOrThrow(['chroot', root, 'sh', '-ec', useOnlyArchiveScript('/mnt')])
configureDocker(root)
await twin.startNodes(['n1'])
await startRegistry(ownNetwork, registryAddress, archive)

const [home, release] = [join(folder, 'home'), join(folder, 'release')]
for (const path of [home, release]) mkdirSync(path)
writeFileSync(join(home, 'identity'), twin.privateKey, { mode: 0o600 })
checkOutCommit('cebd34c1', release)
const workstation = new Workstation(home, ownNetwork, process.stderr)
let checkout = release

/** Runs the version in `checkout`, and returns its output. */
async function quorate(line: string, expectedExit = 0, input = ''): Promise<string> {
  const words = line.split(' ')
  const login = ['deploy', 'drift'].includes(words[0]!) ? ['--identity', join(home, 'identity')] : []
  const cwd = words[0] === 'init' ? home : join(home, 'my-lab')
  const env = ['env', '-i', '-C', cwd, `HOME=${home}`, `PATH=${process.env['PATH']}`]
  const argv = [...env, process.execPath, join(checkout, 'scripts/launcher.js'), ...words, ...login]
  const { exit, stdout, stderr } = await runProcess(argv, input)
  process.stderr.write(`$ quorate ${line}\n${stdout}${stderr}`)
  assert.is(exit, expectedExit, `the exit code of quorate ${line}`)
  return `${stdout}${stderr}`
}

async function sh(script: string): Promise<string> {
  const { exit, stdout, stderr } = await twin.machine('n1').exec(['/bin/sh', '-ec', script])
  assert.is(exit, 0, `${script}: ${stdout}${stderr}`)
  return stdout.trim()
}

const [published, byHand] = ['192.0.2.11:3000', '192.0.2.11:3001']
const firewall = 'hosts: [nodes]\n'
const get = (path: string) => local(`curl --noproxy '*' -fsS -m 10 http://${published}/${path}`)

/** Changes when Docker or the container restarts. */
const readProcesses = () =>
  sh("systemctl show -P InvocationID docker; docker inspect -f '{{.Id}} {{.State.StartedAt}}' grafana-grafana-1")

async function assertApplicationAnswers(): Promise<void> {
  await waitUntil(() => get('api/health'))
  assert.equal([await get('api/health'), await get('note')], ['old sesame-1 old', 'kept'])
}

/** Deploys, and checks that nothing was interrupted and that a second run has nothing to do. */
async function deployWithoutInterruption(): Promise<void> {
  const before = await readProcesses()
  assert.equal(await listInterrupted([published], () => quorate('deploy --apply')), [])
  assert.match(await quorate('deploy --apply'), 'nothing to do')
  assert.is(await readProcesses(), before)
  await assertApplicationAnswers()
}

async function reboot(): Promise<void> {
  await twin.powerOff('n1')
  await twin.powerOn('n1')
  await sh('systemctl is-system-running --wait')
  await assertApplicationAnswers()
  assert.match(await quorate('deploy --apply'), 'nothing to do')
  await quorate('drift')
}

/** Publishes a port that has no flow, and returns whether it is open from outside. */
async function isNewPortOpen(): Promise<boolean> {
  await sh('docker run --detach --name other --publish 3001:3000 --volume /var/lib/grafana grafana/grafana:12.1.0')
  await waitUntil(() => sh(`curl -fsS http://${byHand}/api/health`))
  const result = await isOpen(byHand)
  await sh('docker rm --force --volumes other')
  return result
}

reportStage('0.3.0 deploys the recipe, whose port bypasses the firewall')
await quorate('init my-lab --node n1=192.0.2.11/24 --platform=debian --port=eno1')
await workstation.git('config', 'user.name', 'Administrator')
await workstation.git('config', 'user.email', 'administrator@example.org')
await workstation.write({
  ...recipeFiles,
  known_hosts: twin.knownHosts,
  'nodes/n1.yaml': `${await workstation.read('nodes/n1.yaml')}tags: [docker]\n`,
  'services/interfaces.yaml': null,
  'services/firewall.yaml': firewall,
})
await quorate('secrets keygen')
await quorate('secrets set custom.grafana.password', 0, 'sesame-1')
await workstation.commit('Run Grafana', {})
await quorate('deploy --apply --adopt')
await sh('echo kept >/var/lib/docker/volumes/grafana_data/_data/note')
await assertApplicationAnswers()
assert.ok(await isNewPortOpen())

reportStage('this version refuses to close the port, and prints its flow')
checkout = repositoryRoot
await quorate('upgrade')
await quorate('check')
await workstation.commit('Upgrade quorate', {})
const refusal = (await quorate('deploy', 4)).replaceAll(/\s+/g, ' ')
assert.match(refusal, 'n1 closes TCP 3000, published by Docker')
await quorate('deploy --apply', 4)
await assertApplicationAnswers()

reportStage('with that flow the port stays open, also after a reboot, and other ports are closed')
await workstation.commit('Keep the port open', {
  'services/firewall.yaml': `${firewall}${/flows: \{.*?\} \}/.exec(refusal)?.[0]}\n`,
})
await quorate('deploy')
await quorate('drift')
await deployWithoutInterruption()
assert.not(await isNewPortOpen())
await reboot()
assert.not(await isNewPortOpen())

reportStage('the project moves to apps.yaml with its data')
const withSecret = 'environment: { GF_SECURITY_ADMIN_PASSWORD: "${PASSWORD}" }'
await workstation.write({
  'services/custom.yaml': null,
  files: null,
  'services/apps.yaml': 'grafana: { hosts: [docker], secrets: [PASSWORD] }\n',
  'apps/grafana/compose.yaml': recipeFiles[recipeComposePath].replace('env_file: secrets.env', withSecret),
})
await workstation.setSecret('apps.grafana.PASSWORD', await workstation.getSecret('custom.grafana.password'))
await quorate('upgrade')
await workstation.commit('Move Grafana to apps.yaml', {})
await deployWithoutInterruption()
await reboot()

await twin.close()
process.stdout.write('passed\n', () => process.exit(0))
