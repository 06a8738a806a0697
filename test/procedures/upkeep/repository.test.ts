/** The lab's choice of Proxmox's package repositories: in apt's files, in a deployment, and as import finds it. */
import { execFileSync } from 'node:child_process'
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import * as assert from 'uvu/assert'
import { proxmoxAptRepoUsedByAllNodes, findProxmoxAptSources } from '../../../renderers/proxmox/read/read-repository.ts'
import type { RunningHost } from '../../../renderers/renderer.ts'
import type { DeployEvent } from '../../../scripts/lib/hosts/event.ts'
import { inspectHost } from '../../../scripts/lib/hosts/state/inspect.ts'
import { useAndClose } from '../../tools/closing.ts'
import { expectSuccess } from '../../tools/succeeded.ts'
import { hostFilePath, startTestBench } from '../../deployment/bench.ts'
import { givenFailingProgram, givenFile, refusalSuite } from '../../host-script/refusals/refusal-cases.ts'
import { renderSmallLab, webRenderer } from '../../deployment/labs/small-lab.ts'
import { callFencedVerb, type LocalHost } from '../../deployment/local-host.ts'
import { uninstallSimulatedPackage } from '../../deployment/without-package.ts'

const { test, refuses } = refusalSuite('package repositories')
const folder = '/etc/apt/sources.list.d'
const paid = (product: string, component: string) =>
  `Types: deb\nURIs: https://enterprise.proxmox.com/debian/${product}\nSuites: trixie\nComponents: ${component}\n`
const paidPve = paid('pve', 'pve-enterprise')
const debian = '# Debian\nTypes: deb\nURIs: http://mirror.example.org/debian\nSuites: trixie\nComponents: main\n'

/** Lists the sources as the real apt reads them. */
function listSources({ root }: LocalHost): readonly string[] {
  const options = [`-oDir::Etc=${root}/etc/apt`, '--no-release-info', '--format=$(SITE) $(RELEASE) $(COMPONENT)']
  const lines = execFileSync('apt-get', ['indextargets', ...options], { encoding: 'utf8' }).split('\n')
  return [...new Set(lines.filter((line) => line.includes('proxmox')))].toSorted()
}

test("the installer's enterprise sources are disabled, Ceph keeps its release, and the switch can be undone", async ({
  host,
}) => {
  host.write(`${folder}/pve-enterprise.sources`, `${paidPve}\n`)
  host.write(`${folder}/ceph.sources`, `${debian}\n${paid('ceph-squid', 'enterprise')}`)
  const before = listSources(host)
  await callFencedVerb(host, 'repository', 'no-subscription')
  assert.equal(listSources(host), [
    'http://download.proxmox.com/debian/ceph-squid trixie no-subscription',
    'http://download.proxmox.com/debian/pve trixie pve-no-subscription',
  ])
  assert.ok(host.read(`${folder}/ceph.sources`)?.startsWith(debian))
  assert.is(host.read('/var/lib/quorate/adopted/apt-sources.1/pve-enterprise.sources'), `${paidPve}\n`)
  await callFencedVerb(host, 'repository', 'enterprise')
  assert.equal([listSources(host), before.length], [before, 2])
})

test('an existing no-subscription source is reused, also in the one-line format', async ({ host }) => {
  const free = 'deb http://download.proxmox.com/debian/pve bookworm pve-no-subscription\n'
  host.write('/etc/os-release', 'VERSION_CODENAME=bookworm\n')
  host.write('/etc/apt/sources.list', `# ${free}`)
  host.write(`${folder}/pve-enterprise.list`, 'deb https://enterprise.proxmox.com/debian/pve bookworm pve-enterprise')
  await callFencedVerb(host, 'repository', 'no-subscription')
  assert.equal(listSources(host), ['http://download.proxmox.com/debian/pve bookworm pve-no-subscription'])
  assert.equal([host.read('/etc/apt/sources.list'), host.read(`${folder}/quorate-proxmox.sources`)], [free, null])
})

test('a source of the previous release is switched off and replaced', async ({ host }) => {
  host.write('/etc/os-release', 'VERSION_CODENAME=trixie\n')
  host.write(`${folder}/old.list`, 'deb http://download.proxmox.com/debian/pve bookworm pve-no-subscription\n')
  host.write(`${folder}/pve-enterprise.sources`, paidPve)
  await callFencedVerb(host, 'repository', 'no-subscription')
  assert.equal(listSources(host), ['http://download.proxmox.com/debian/pve trixie pve-no-subscription'])
})

test('sources that are already set to the next release are not changed back', async ({ host }) => {
  host.write('/etc/os-release', 'VERSION_CODENAME=bookworm\n')
  host.write('/etc/apt/sources.list', '# deb http://download.proxmox.com/debian/pve bookworm pve-no-subscription\n')
  host.write(`${folder}/pve-enterprise.sources`, paidPve)
  const facts = await inspectHost('host', host.session, { repository: 'no-subscription' })
  assert.equal([facts.repositoryFiles, facts.hasNewerRepository], [undefined, true])
  await callFencedVerb(host, 'repository', 'no-subscription')
  assert.equal(listSources(host), ['https://enterprise.proxmox.com/debian/pve trixie pve-enterprise'])
})

test('a deployment sets the repository before it installs a package, and only if the lab has one', async () => {
  const lab = { ...renderSmallLab({ body: 'one' }, {}, ['n1']), packages: 'install' } as const
  await useAndClose(startTestBench(lab, 20, [webRenderer]), async (bench) => {
    const source = hostFilePath(bench, 'n1', `${folder}/pve-enterprise.sources`)
    mkdirSync(hostFilePath(bench, 'n1', folder), { recursive: true })
    writeFileSync(source, paidPve)
    uninstallSimulatedPackage(bench.lab.folder('n1'), 'web')
    const chosen = { ...lab, repositories: { n1: 'no-subscription' } }
    const planOperations = async (target: typeof lab) =>
      (await bench.deploy(target, { apply: false })).operations?.filter(({ routine }) => routine !== true)
    assert.equal(
      (await planOperations(lab))?.map(({ id }) => id),
      ['packages:n1'],
    )
    const [sources, packages] = (await planOperations(chosen)) ?? []
    assert.match(sources?.title ?? '', 'switch to the no-subscription repositories')
    assert.equal([packages?.needs, readFileSync(source, 'utf8')], [['apt-sources:n1'], paidPve])
    let wasFirst = false
    const report = (event: DeployEvent) => {
      if ('detail' in event && event.detail.includes('switched to the no-subscription'))
        wasFirst = !existsSync(hostFilePath(bench, 'n1', 'usr/sbin/web'))
    }
    await expectSuccess(bench.deploy(chosen, { report }))
    assert.equal([wasFirst, readFileSync(source, 'utf8')], [true, `Enabled: no\n${paidPve}`])
  })
})

test('import sets the repository only if all nodes use the same one', () => {
  const free = 'deb http://download.proxmox.com/debian/pve trixie pve-no-subscription # free\n'
  const node = (list: string, sources: string) =>
    findProxmoxAptSources({
      name: 'pve1',
      files: { '/etc/apt/sources.list': { text: list }, [`${folder}/a.sources`]: { text: sources } },
    } as unknown as RunningHost)
  const [onlyFree, onlyPaid] = [node(free, `${paidPve}Enabled: false\n`), node(`#${free}`, paidPve)]
  const clusters = [[onlyFree, onlyFree], [onlyPaid], [onlyFree, onlyPaid], [node(free, paidPve)], [node('', debian)]]
  assert.equal(clusters.map(proxmoxAptRepoUsedByAllNodes), ['no-subscription', 'enterprise', null, null, null])
})

const installed = givenFile(`${folder}/pve-enterprise.sources`, paidPve)

refuses('an unknown repository is refused', {
  given: [installed],
  call: 'repository test',
  says: 'input: the repository must be',
})

refuses('no source is written if the Debian release is unknown', {
  call: 'repository enterprise',
  says: 'state: the package sources cannot be read: the Debian release',
})

refuses('no source is written while apt rejects one', {
  given: [installed, givenFile(`${folder}/broken.sources`, 'URIs: nothing\n')],
  call: 'repository no-subscription',
  says: 'state: apt does not accept the package sources',
})

refuses('a source is not changed if it cannot be saved', {
  given: [installed, givenFailingProgram('cp')],
  call: 'repository no-subscription',
  says: 'state: cannot write /etc/apt/sources.list.d/pve-enterprise.sources',
})

test.run()
