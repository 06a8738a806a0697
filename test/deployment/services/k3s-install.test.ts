/** A deployment installs k3s on simulated hosts, which download its test double. */
import { existsSync, readFileSync, rmSync } from 'node:fs'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../../renderers/index.ts'
import type { DeployOutcome } from '../../../scripts/lib/engine/outcome.ts'
import { formatReviewVerdict } from '../../../scripts/lib/review/verdict.ts'
import { writeWithFolders } from '../../../scripts/lib/simulator/host-folder.ts'
import { renderLabFiles } from '../../definition/valid-lab.ts'
import { planEdit, reviewEdit } from '../../review/everyday-lab.ts'
import type { LabValues } from '../../settings/lab-files.ts'
import { assertFailure } from '../../tools/assert-refused.ts'
import { useAndClose } from '../../tools/closing.ts'
import { expectSuccess } from '../../tools/succeeded.ts'
import { hostFilePath, startTestBench, type TestBench } from '../bench.ts'
import { guestLabFiles, guestLabYaml } from '../labs/guest-lab.ts'
import { k3sTestDoubleChecksum } from '../labs/k3s-double.ts'

const binary = '/usr/local/bin/k3s'
const unit = '/etc/systemd/system/k3s.service'
const version = 'v1.34.1+k3s1'

const { 'guests/wiki.yaml': _wiki, 'services/hosts.yaml': _hosts, ...nodeFiles } = guestLabFiles
const base: LabValues = { ...nodeFiles, 'lab.yaml': `${guestLabYaml}packages: install\n` }
const create = { image: 'local:import/debian.qcow2' }
const vm = { type: 'vm', vmid: 150, node: 'pve1', addresses: { public: '192.0.2.150' }, create }

/** Without a checksum, the lab has no release. */
function withK3s(server: 'kube' | 'pve2', checksum: string | null = k3sTestDoubleChecksum): LabValues {
  const service = { network: 'public', servers: [server] }
  return {
    ...base,
    ...(server === 'kube' && { 'guests/kube.yaml': vm }),
    'services/k3s.yaml': checksum === null ? service : { ...service, release: { version, sha256: [checksum] } },
  }
}

function onHosts(lab: LabValues, use: (bench: TestBench) => Promise<void>): Promise<void> {
  const options = { proxmox: 'clustered', uncreatedGuests: ['kube'] } as const
  return useAndClose(startTestBench(renderLabFiles(lab), 20, renderers, options), use)
}

const listInstallations = ({ operations = [] }: DeployOutcome): string[] =>
  operations.filter(({ kind }) => kind === 'programs').map(({ subject, outcome }) => `${subject} ${outcome}`)

const describePrograms = (from: LabValues, to: LabValues): string =>
  planEdit(from, to)
    .effects.filter(({ noun }) => noun === 'program')
    .map(({ detail }) => detail)
    .join('\n')

test('the plan and the review say whether quorate or the administrator installs k3s', () => {
  assert.match(describePrograms(base, withK3s('kube')), `quorate installs k3s ${version} on kube`)
  assert.match(formatReviewVerdict(reviewEdit(base, withK3s('kube', null))), 'Needs a manual installation of k3s.')
  assert.is(describePrograms(withK3s('kube', null), withK3s('kube')), '')

  const manual = describePrograms(base, { ...withK3s('pve2'), 'lab.yaml': guestLabYaml })
  assert.match(manual, 'Install k3s by hand on pve2')
  const followed = { ...withK3s('pve2'), 'lab.yaml': `${guestLabYaml}${/write "(.*)"/.exec(manual)?.[1]}\n` }
  assert.match(describePrograms(base, followed), 'quorate installs k3s')
})

test('a new guest gets no k3s with a wrong checksum, and gets it after the correction', () =>
  onHosts(withK3s('kube'), async (bench) => {
    const has = (path: string): boolean => existsSync(hostFilePath(bench, 'kube', path))
    const manual = await expectSuccess(bench.deploy(renderLabFiles(withK3s('kube', null)), { apply: false }))
    assert.match(manual.warnings?.join() ?? '', /k3s must be installed by hand on kube.*get\.k3s\.io/)

    const { failure } = await bench.deploy(renderLabFiles(withK3s('kube', 'e'.repeat(64))))
    assertFailure(failure, 'program-install-failed', [k3sTestDoubleChecksum])
    assert.match(failure?.next ?? '', '"release.sha256"')
    assert.equal([binary, `${binary}.new`, unit].filter(has), [])

    const corrected = await expectSuccess(bench.deploy(renderLabFiles(withK3s('kube'))))
    assert.equal(listInstallations(corrected), ['kube done'])
    assert.ok([binary, unit].every(has))
  }))

test('an existing installation stays, and an incomplete one is finished with the unit that it has', () =>
  onHosts(withK3s('pve2'), async (bench) => {
    const lab = renderLabFiles(withK3s('pve2'))
    const locate = (path: string): string => hostFilePath(bench, 'pve2', path)
    const read = (path: string): string => readFileSync(locate(path), 'utf8')
    const ownUnit = '[Install]\nWantedBy=multi-user.target\n'
    writeWithFolders(locate(binary), 'an older k3s')
    writeWithFolders(locate(unit), ownUnit)

    assert.equal(listInstallations(await expectSuccess(bench.deploy(lab))), [])
    assert.is(read(binary), 'an older k3s')

    rmSync(locate(binary))
    writeWithFolders(locate(`${binary}.new/k3s`), 'half a download')
    assert.equal(listInstallations(await expectSuccess(bench.deploy(lab))), ['pve2 done'])
    assert.match(read(binary), 'test double')
    assert.equal([read(unit), existsSync(locate(`${binary}.new`))], [ownUnit, false])
  }))

test.run()
