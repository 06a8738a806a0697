/** A program for `runTwinProgram`. Deploys the Compose recipe of release 0.3.0, which labs still use. */
import * as assert from 'uvu/assert'
import { runProcessOrThrow } from '../../../../scripts/lib/rehearsal/run-process.ts'
import { recipeComposePath, recipeFiles } from '../../../applications/real/recipe.ts'
import { ownNetwork, startRegistry } from '../../../applications/real/start-registry.ts'
import { useOnlyArchiveScript } from '../../../tools/debian-archive.ts'
import type { LabEdit } from '../../edited-lab.ts'
import { configureDocker, registryAddress } from './docker-host.ts'
import { local, startOperatedTwin } from './operator.ts'
import type { TwinProgramInput } from './test-twin.ts'
import { waitUntil } from './wait-until.ts'

const { images } = JSON.parse(process.argv[2] ?? '') as TwinProgramInput
const operator = await startOperatedTwin(async (stage) => {
  const { root } = stage.context.twin.machine('n1')
  await runProcessOrThrow(['mount', '--bind', '--read-only', images['archive']!.folder, `${root}/mnt`])
  await runProcessOrThrow(['chroot', root, 'sh', '-ec', useOnlyArchiveScript('/mnt')])
  configureDocker(root)
})
const { context, twin, base, changed, sideOf, setSecret, pass } = operator
const sh = (script: string) => operator.sh('n1', script)

await startRegistry(ownNetwork, registryAddress, images['archive']!.folder)

const recipe = Object.entries(recipeFiles).map(([path, text]): LabEdit => [path, null, text])
const withTag = (tag: string): LabEdit[] => [...recipe, [recipeComposePath, '12.1.0', tag]]
const password = 'a$HOME #"b'

async function deploy(edits: readonly LabEdit[], exit = 0) {
  const options = { previous: base, adopt: false, without: [] }
  const outcome = await context.deploy(sideOf(await changed(edits)), options, (event) => {
    if (event.kind !== 'planned') context.reportEvent(event)
  }).outcome
  assert.is(outcome?.exit, exit, JSON.stringify(outcome?.failure))
  if (exit !== 0) context.reportStage(JSON.stringify(outcome?.failure))
  return outcome!
}

const expectAnswer = (text: string) =>
  waitUntil(async () => (await local('curl -fsS -m 3 http://192.0.2.11:3000/api/health')) === text)
const listContainers = () => sh('docker ps --all --quiet')

context.reportStage('a first deployment with a bad image leaves no container')
await sh('! command -v docker')
setSecret('text', 'custom.grafana.password', password)
assert.match((await deploy(withTag('12.6.6'), 3)).failure?.what ?? '', 'Grafana answers')
assert.is(await sh('ls /var/lib/docker/containers'), '')

context.reportStage('the recipe runs the application, and a second run has nothing to do')
await deploy(recipe)
await expectAnswer(`old ${password} old`)
assert.equal((await deploy(recipe)).steps, [])

context.reportStage('a new tag replaces the container')
await deploy(withTag('12.1.1'))
await expectAnswer(`new ${password} old`)

context.reportStage('an invalid file and a missing image leave the container alone')
const container = await listContainers()
assert.is((await deploy(withTag('12.1.1\n    prots: []'), 3)).failure?.code, 'validation-failed')
await deploy(withTag('missing'), 3)
assert.is(await listContainers(), container)

context.reportStage('an image that crashes is rolled back, and the old one starts after a power cut')
assert.match((await deploy(withTag('12.6.6'), 3)).failure?.what ?? '', 'Grafana answers')
await expectAnswer(`new ${password} old`)
await twin.powerOff('n1')
await twin.powerOn('n1')
await expectAnswer(`new ${password} old`)

context.reportStage('the removal keeps the volume, so its revert has the data')
await deploy([])
assert.equal([await listContainers(), await sh('docker volume ls --quiet; find /opt -type f')], ['', 'grafana_data'])
await deploy(withTag('12.1.1'))
await expectAnswer(`new ${password} old`)

context.reportStage('a short item installs packages by name, and the advice for its daemon works')
// libc6 has an architecture in its name for dpkg, and awk is a virtual package.
const tools = (more = ''): LabEdit[] => [
  ['services/custom.yaml', null, `tools: { hosts: [all], packages: [at, awk, htop, libc6], ${more} }`],
]
const [actions] = /onChange: .*/.exec((await deploy(tools())).warnings?.join('\n') ?? '') ?? []
await sh('htop --version; ! systemctl is-active atd')
await deploy(tools(actions))
await sh('systemctl is-active atd; systemctl is-enabled atd; dpkg --remove htop')
assert.equal((await deploy(tools(actions))).steps, [])
await sh('htop --version')
await pass()
