/** An entry of `files` in services/custom.yaml that ends in "/". */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../renderers/index.ts'
import { custom } from '../../renderers/custom/index.ts'
import { renderLab } from '../../scripts/lib/bundle/render.ts'
import { decodeBinaryFile, formatWithPlaceholders } from '../../scripts/lib/bundle/text.ts'
import { parseAndValidateLab } from '../../scripts/lib/definition/definition.ts'
import { toCopiedSources, type CopiedFiles } from '../deployment/labs/copied-files.ts'
import { labValuesToSources } from '../settings/lab-files.ts'
import { buildSmallLab } from './small-lab.ts'

const logo = Buffer.alloc(60, 'ff00d8', 'hex')

function define(entries: string, files: CopiedFiles, more = '') {
  const items = `services/custom.yaml: { site: { hosts: [n1, n2], files: [${entries}] }, ${more} }`
  const values = buildSmallLab(items, 'nodes/n2.yaml: { tags: [edge] }')
  return parseAndValidateLab([...labValuesToSources(values), ...toCopiedSources('files/', files)], 'lab', renderers)
}

function render(entries: string, files: CopiedFiles) {
  const { lab, problems } = define(entries, files)
  assert.equal(problems, [])
  const { rendering, findings } = renderLab(lab!, renderers, {})
  assert.equal(findings, [])
  return rendering
}

function describeFiles(host: string, ...args: Parameters<typeof render>): readonly string[] {
  const { hosts, contents } = render(...args)
  const { files } = hosts[host]!.parts.find(({ id }) => id === 'custom.site')!
  return files.map(
    ({ path, mode, owner, content }) => `${path} ${mode} ${owner} ${formatWithPlaceholders(contents[content]!)}`,
  )
}

const listProblems = (...args: Parameters<typeof define>) =>
  define(...args).problems.map(({ severity, rule }) => `${severity} ${rule}`)

test('each host gets every file below the folder, from its most specific source', () => {
  const files = {
    'all/srv/site/a': 'all',
    'nodes/srv/site/b': 'nodes',
    'edge/srv/site/a.njk': '{{ host.name }}',
    'n2/srv/site/b': 'n2',
    'n1/srv/site/sub dir/.keep': '',
  }
  assert.equal(describeFiles('n1', '/srv/site/', files), [
    '/srv/site/a 0644 root:root all',
    '/srv/site/b 0644 root:root nodes',
    '/srv/site/sub dir/.keep 0644 root:root ',
  ])
  assert.equal(describeFiles('n2', '/srv/site/', files), [
    '/srv/site/a 0644 root:root n2',
    '/srv/site/b 0644 root:root n2',
  ])
})

test('scripts are executable, only files with secrets are private, and a longer entry overrides', () => {
  const entries = "{ path: /srv/, owner: 'www:www', secrets: [key] }, { path: /srv/x, mode: '0440' }, /srv/y/"
  const files = {
    'all/srv/run': '#!a',
    'all/srv/k.njk': '{{ secrets.key }}',
    'all/srv/p.njk': 'p',
    'all/srv/x': 'x\n',
    'all/srv/y/z': 'z',
  }
  assert.equal(describeFiles('n1', entries, files), [
    '/srv/k 0600 www:www <secret custom.site.key>',
    '/srv/p 0644 www:www p',
    '/srv/run 0755 www:www #!a',
    '/srv/x 0440 root:root x\n',
    '/srv/y/z 0644 root:root z',
  ])
  assert.equal(describeFiles('n1', "{ path: /srv/, mode: '0640' }", { 'all/srv/run': '#!a' }), [
    '/srv/run 0640 root:root #!a',
  ])
})

for (const entry of ['/srv/', '/srv/logo.png']) {
  test(`${entry} deploys a binary file, which the manifest does not contain`, () => {
    const [before, after] = [logo, logo.subarray(1)].map((bytes) => render(entry, { 'all/srv/logo.png': bytes }))
    const [file] = before!.hosts['n1']!.parts.find(({ id }) => id === 'custom.site')!.files
    assert.ok(decodeBinaryFile(before!.contents[file!.content]!)?.equals(logo))
    assert.not.ok(JSON.stringify(before!.hosts).includes(logo.toString('base64')))
    assert.not.equal(before!.hosts['n1']!.services, after!.hosts['n1']!.services)
  })
}

test('the headline names the item whose binary file has changed', () => {
  const [before, after] = [logo, logo.subarray(1)].map((bytes) => define('/srv/', { 'all/srv/a/logo.png': bytes }).lab!)
  assert.equal(
    custom.edits!(before!, after!).map(({ subject }) => subject),
    ['site'],
  )
})

for (const [entries, files, expected, more] of [
  ['/srv/', {}, ['error source-missing']],
  ['/srv/', { 'n1/srv/a': 'a' }, ['error source-missing']],
  ['/srv/', { 'all/srv/a': 'a', 'all/srv2/a': 'a' }, ['warning source-unused']],
  ['{ path: /srv/, secrets: [key] }', { 'all/srv/a': '{ secrets.key }' }, ['error secret-without-template']],
  ['/srv/', { 'all/srv/a': 'a\n' }, ['error file-taken'], 'other: { hosts: [n1], files: [/srv/a] }'],
  ['/srv/', { 'all/srv/a.ini': 'password = Vq7r2LmX90zT\n' }, ['error secret-in-file']],
  ['/root/', { 'all/root/.ssh/authorized_keys': '' }, ['error no-key']],
  ['/etc/', { 'all/etc/pve/a': 'a' }, ['error path-in-pmxcfs']],
  ['/srv/', { 'all/srv/a.json.njk': '{ "a": {{ host.name }} }' }, ['warning file-syntax']],
  ['{ path: /srv/, secrets: [key] }', { 'all/srv/a.json.njk': '[{{ secrets.key }}, "{{ secrets.key }}"]' }, []],
  ['/srv/a', { 'all/srv/a': Buffer.from('Größe\n', 'latin1') }, ['error file-text']],
  ['/srv/a', { 'all/srv/a': Buffer.from('\uFEFFa\n', 'utf16le') }, ['error file-text']],
  ['/srv/', { 'all/srv/a': Buffer.from('Größe\n', 'latin1') }, []],
] as const) {
  test(`${entries} with [${Object.keys(files).join()}] gives [${expected.join()}]`, () => {
    assert.equal(listProblems(entries, files, more), expected)
  })
}

test('a folder without its slash gets the advice to add one', () => {
  assert.match(define('/srv', { 'all/srv/a': 'a' }).errors[0]!.help, /write {2}\/srv\/$/)
})

test("a file that is not UTF-8 is an error if a guest's cloud-init reads it, also in a lab without items", () => {
  const guest =
    "guests/vm.yaml: { type: vm, vmid: 150, node: n1, addresses: { lan: dhcp }, create: { image: 'local:import/a.qcow2', cloudInit: vm.yaml } }"
  const file = toCopiedSources('files/', { 'vm.yaml': Buffer.from('#cloud-config\n# Größe\n', 'latin1') })
  const { errors } = parseAndValidateLab([...labValuesToSources(buildSmallLab(guest)), ...file], 'lab', renderers)
  assert.ok(
    errors.some(({ rule, at }) => rule === 'file-text' && at.file === 'files/vm.yaml'),
    JSON.stringify(errors),
  )
})

test.run()
