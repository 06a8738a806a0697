/** A storage's `options` in check, the review, a deployment, drift, import and pull. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { parse } from 'yaml'
import { describeProxmoxChangeImpact } from '../../../renderers/proxmox/effects/effects.ts'
import { valueAtPath } from '../../../scripts/lib/definition/value-at-path.ts'
import { describeSettingDifference } from '../../../scripts/lib/hosts/state/describe-setting.ts'
import { formatRedactedConfigEntries } from '../../../scripts/lib/hosts/state/shared-entries.ts'
import { pveConfigFileNames, type PveConfigFiles } from '../../../scripts/lib/proxmox/cluster/config/config-files.ts'
import { importNodeWithGuests } from '../../inventory/guest-configs.ts'
import { listDeployedChanges, listDrift, loadLab, pull, type LoadedLab } from '../../inventory/pull-bench.ts'
import { buildSmallLab, listLabProblems } from '../small-lab.ts'
import { findStorageLosses } from '../../../scripts/lib/proxmox/cluster/config/storage-losses.ts'

const storageCfg = '/etc/pve/storage.cfg'
const serviceFile = 'services/proxmox.yaml'
const share = 'cifs: { server: filer.example.org, share: pve }'

/** `options` comes first, because nothing may take the first key for the type. */
const files = (options: string, type = share) => ({
  [serviceFile]: `version: 9\nstorage:\n  data:\n${options && `    options: { ${options} }\n`}    ${type}\n    content: [images]\n`,
})
const load = (options: string, type?: string) => loadLab(files(options, type))
const check = (options: string, type?: string) => listLabProblems({ ...buildSmallLab(), ...files(options, type) })
const section = ({ shared }: LoadedLab) => shared.find(({ path }) => path === storageCfg)?.entries?.['data'] ?? ''
const onNode = (...lines: readonly string[]) => ({
  [storageCfg]: `${['cifs: data', 'path /mnt/pve/data', 'server filer.example.org', 'share pve', 'content images', ...lines].join('\n\t')}\n\n`,
})
const readOptions = (text = '') => valueAtPath(parse(text), ['storage', 'data', 'options'])

test('values are written as Proxmox VE writes them back', () => {
  const options = 'smbversion: 3.0, preallocation: off, create-subdirs: no, max-protected-backups: "+07"'
  const lines = ['create-subdirs 0', 'max-protected-backups 7', 'preallocation off', 'smbversion 3.0']
  assert.equal(check(options), [])
  assert.match(section(load(options)), lines.join('\n\t'))
  assert.equal(listDrift(load(options), onNode(...lines.toReversed())), [])
})

test('a removed option leaves the node, and one that was set by hand stays', () => {
  const [plain, tuned] = [load(''), load('options: seal')]
  const [before, after] = [onNode('format qcow2'), onNode('format qcow2', 'options seal')]
  assert.equal(listDeployedChanges(plain, tuned, before), [after[storageCfg]])
  assert.equal(listDeployedChanges(tuned, plain, after), [before[storageCfg]])
})

test('credentials, and keys that quorate reads, are refused', () => {
  const credentials = ['password: hunter2', 'options: "seal,pass=hunter2"', 'options: user=anna%hunter2']
  const others = ['path: /srv', 'pool: tank', 'shared: true', 'disable: true', 'content-dirs: images=a', 'nodes: n1']
  for (const options of [...credentials, ...others, 'prune-backups: keep-last=1']) {
    const problems = check(options)
    assert.equal(
      problems.map(({ rule }) => rule),
      ['option-refused'],
      options,
    )
    assert.not.match(problems.map(({ message, help }) => message + help).join(), 'hunter2')
  }
  assert.equal(check('options: credentials=/root/smb'), [])
})

test('a value that Proxmox VE would skip is an error, and the last value in its help works', () => {
  const mistakes: readonly (readonly [name: string, value: string, type?: string])[] = [
    ['options', '"seal, nobrl"'],
    ['bwlimit', '5000'],
    ['bwlimit', '"move=1,move=2"'],
    ['format', 'subvol'],
    ['mkdir', 'never'],
    ['smbversion', '3.1.1'],
    ['max-protected-backups', 'all'],
    ['blocksize', '24k', 'zfspool: tank'],
  ]
  for (const [name, value, type] of mistakes) {
    const [problem] = check(`${name}: ${value}`, type)
    assert.is(problem?.rule, 'option-value', name)
    assert.equal(check(`${name}: ${problem?.help.split(' ').at(-1)}`, type), [])
  }
})

test('the help leads from a wrong name to the line that was meant', () => {
  const advise = (options: string, pattern: RegExp, type?: string) =>
    pattern.exec(check(options, type)[0]?.help ?? '')?.[1] ?? ''
  assert.match(section(load(advise('uid: 34', /options: \{ (.*) \}/))), '\toptions uid=34\n')
  assert.match(section(load(`${advise('prealocation: full', /"(.*)"/)}: full`)), '\tpreallocation full\n')

  const key = advise('is_mountpoint: 1', /storage\.data\.(.*)/, 'dir: /srv')
  assert.match(section(load('', `dir: /srv\n    ${key}: true`)), '\tis_mountpoint 1\n')
})

test('an option that the type lacks is passed on with a warning', () => {
  assert.match(check('blocksize: 16k')[0]?.message ?? '', 'an option of zfspool')
  assert.match(section(load('blocksize: 16k')), '\tblocksize 16k\n')
})

test('the review names each option, and warns that a share stays mounted as it is', () => {
  const [mount, format] = describeProxmoxChangeImpact(load('format: qcow2').lab, load('options: seal').lab)
  assert.equal([mount?.severity, format?.severity], ['notice', 'info'])
  assert.match(mount?.detail ?? '', /options: seal.*umount \/mnt\/pve\/data$/)
  assert.match(format?.detail ?? '', 'default for "format"')
})

test('import takes the valid options, and names the others', () => {
  const { sources, remarks } = importNodeWithGuests(
    onNode('smbversion 3.0', 'mkdir 0', 'options pass=hunter2', 'format vdi', 'disable'),
  )
  assert.equal(readOptions(sources.find(({ path }) => path === serviceFile)?.text), { smbversion: '3.0', mkdir: false })
  assert.match(remarks.map(({ message }) => message).join(), 'not in the lab: options, format, disable')
})

test('pull takes a changed, an added and a deleted option', () => {
  const lab = load('format: qcow2, mkdir: false')
  const edited = onNode('format raw', 'smbversion 3.0')
  assert.is(listDrift(lab, edited).length, 2)

  const { written, after } = pull(lab, edited)
  assert.equal(readOptions(written[serviceFile]), { format: 'raw', smbversion: '3.0' })
  assert.equal(listDrift(after, edited), [])
  assert.is(section(pull(lab, onNode()).after), section(load('')))
})

test('a password in the mount options on a node is neither pulled nor shown', () => {
  const [lab, edited] = [load('options: seal'), onNode('options seal,pass=hunter2')]
  const { written, notes, left } = pull(lab, edited)
  const drift = listDrift(lab, edited).map((each) => describeSettingDifference({}, storageCfg, each))
  const diff = formatRedactedConfigEntries({ by: 'sections' }, edited[storageCfg], new Set(['data']))
  assert.equal([written, drift], [{}, ['storage data: options has changed']])
  assert.not.match([...notes, ...left, diff].join(), 'hunter2')
})

test('the kind of snapshots cannot change under a qcow2 disk', () => {
  const empty = Object.fromEntries(pveConfigFileNames.map((name) => [name, ''])) as PveConfigFiles
  const config = (options: string) => ({ ...empty, 'storage.cfg': section(load(options)) })
  const change = {
    node: 'pve1',
    before: config('snapshot-as-volume-chain: true'),
    after: config(''),
    managedEntries: {},
  }
  const countLosses = (format: string) =>
    findStorageLosses(change, [
      { node: 'pve1', vmid: 300, storage: 'data', source: `data:300/vm-300-disk-0.${format}`, content: 'images' },
    ]).length
  assert.equal([countLosses('qcow2'), countLosses('raw')], [1, 0])
})

test.run()
