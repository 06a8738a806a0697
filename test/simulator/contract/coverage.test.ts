/** Every call of a Proxmox VE program in the product has a row in the contract table, and every row has a call. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderVariant } from '../../analysis/variant.ts'
import { renderGuestLab } from '../../deployment/labs/guest-lab.ts'
import { readSourceTree, type SourceFile } from '../../conventions/source-tree.ts'
import { callsNotCovered, filesNotCovered } from '../../proxmox/contract/not-covered.ts'
import { contractTable } from '../../proxmox/contract/table.ts'
import { commandsInMessages, indirectCalls, notProxmoxFiles, withoutApiCalls } from './indirect.ts'
import {
  findApiCalls,
  findPveFiles,
  shellWords,
  createCallSite,
  findCallSites,
  withoutComments,
  type CallSite,
} from './scan.ts'

const notProduct =
  /^scripts\/lib\/(?:simulator\/|rehearsal\/(?:proxmox\/|machines\/proxmox-doubles))|\/golden\/|\.(?:md|json)$/
const sources = [...readSourceTree('scripts'), ...readSourceTree('renderers')].filter(
  ({ path }) => !notProduct.test(path),
)

const rows = contractTable.flatMap((section) => section.rows)
const callRows = rows
  .filter(({ file }) => file === undefined)
  .map(({ title, call }) => ({
    ...createCallSite(title, shellWords(call.replace(/^LC_ALL=\S+ /, ''))),
    options: call.match(/--[\w-]+/g) ?? ([] as string[]),
  }))

const globOf = (pattern: string) => new RegExp(`^${pattern.replaceAll('.', '[.]').replaceAll('*', '[^/ ]+')}$`)
const entryFor = <T>(entries: Readonly<Record<string, T>>, path: string) =>
  Object.entries(entries).find(([end]) => path.endsWith(`/${end}`))?.[1]

interface Call extends CallSite {
  /** A variable subcommand or path that indirect.ts does not explain. */
  readonly isUnread?: boolean
}

function callsIn(file: SourceFile): readonly Call[] {
  const { path, text } = file
  return [...findCallSites(file), ...(path === withoutApiCalls ? [] : findApiCalls(file))].flatMap(
    (site): readonly Call[] => {
      const resolve = entryFor(indirectCalls, path)?.[site.signature]
      if (resolve !== undefined) return resolve(withoutComments(text)).map((words) => createCallSite(path, words))
      if (site.isInText && entryFor(commandsInMessages, path)?.includes(site.signature) === true) return []
      // A variable that contains "pct" or "qm" is detected where it is used.
      if (site.signature === 'pct' || site.signature === 'qm') return []
      return [{ ...site, isUnread: /\*(?: |$)/.test(site.signature) }]
    },
  )
}

const perProgram = (call: Call): readonly Call[] =>
  call.signature.startsWith('tool ')
    ? ['pct', 'qm'].map((tool) => ({ ...call, signature: call.signature.replace('tool', tool) }))
    : [call]

function missingRows(calls: readonly Call[]): readonly string[] {
  const missing = calls.flatMap(perProgram).flatMap(({ path, signature, options, isInText, isUnread }) => {
    if (isUnread === true) return [`${path}: "${signature}" is not literal; explain it in indirect.ts`]
    if (Object.hasOwn(callsNotCovered, signature)) return []
    const own = callRows.filter((row) => globOf(signature).test(row.signature))
    if (own.length === 0) return [`${path}: no row for "${signature}"`]
    const untried = isInText ? [] : options.filter((option) => !own.some((row) => row.options.includes(option)))
    return untried.map((option) => `${path}: no row for "${signature}" has ${option}`)
  })
  return [...new Set(missing)]
}

const calls = sources.flatMap(callsIn)

test('every call in the sources has a row, with each of its options', () => assert.equal(missingRows(calls), []))

test('every row describes a command that the product calls', () => {
  const called = calls.filter(({ isInText }) => !isInText).flatMap(perProgram)
  const unused = callRows.filter((row) => !called.some(({ signature }) => globOf(signature).test(row.signature)))
  const stale = Object.keys(callsNotCovered).filter((each) => !called.some(({ signature }) => signature === each))
  assert.equal([...unused.map(({ path: title }) => title), ...stale], [])
})

test('every exception in indirect.ts is still needed', () => {
  const listed = [
    ...Object.entries(indirectCalls).map(([end, entries]) => [end, Object.keys(entries)] as const),
    ...Object.entries(commandsInMessages),
  ]
  const stale = listed.flatMap(([end, signatures]) => {
    const files = sources.filter(({ path }) => path.endsWith(`/${end}`))
    const found = files
      .flatMap((file) => [...findCallSites(file), ...findApiCalls(file)])
      .map(({ signature }) => signature)
    return signatures.filter((signature) => !found.includes(signature)).map((signature) => `${end}: ${signature}`)
  })
  assert.equal(stale, [])
})

/** Every list of strings in a value. */
function listsIn(value: unknown): readonly (readonly string[])[] {
  if (typeof value !== 'object' || value === null) return []
  if (Array.isArray(value) && value.every((each) => typeof each === 'string')) return [value]
  return Object.values(value).flatMap(listsIn)
}

test('every rendered command has a row, including probes, actions and guest creation', async () => {
  const place = 'node: pve1\nwork: wiki\ntags: [a]\n'
  const address = (last: number) => `addresses: { public: { address: 192.0.2.${last}, gateway: 192.0.2.1 } }\n`
  const guests = renderGuestLab({
    'guests/wiki.yaml': `type: lxc\nvmid: 110\n${place}${address(110)}create: { order: 1, mounts: { /srv: { disk: 1GiB } } }\n`,
    'guests/apps.yaml': `type: vm\nvmid: 120\n${place}${address(120)}create: { image: 'local:import/debian.qcow2' }\n`,
  })
  const lists = listsIn(
    [guests, (await renderVariant({}, 'docs/examples/benchmark')).rendering].map(({ hosts, guests: created }) => [
      hosts,
      created,
    ]),
  )
  const texts = new Set(lists.map((words) => JSON.stringify(words)))
  const rendered = [...texts].flatMap((text) => callsIn({ path: 'rendered.ts', text }))
  assert.ok(rendered.some(({ options }) => options.includes('--ipconfig0')))
  assert.equal(missingRows(rendered), [])
})

test('every file below /etc/pve that the sources name has a row, and every such row has a file', () => {
  const named = [...new Set(sources.flatMap(findPveFiles))].filter((path) => !notProxmoxFiles.test(path))
  const covered = [...rows.flatMap(({ file }) => file ?? []), ...Object.keys(filesNotCovered)]
  const isSame = (a: string, b: string) => globOf(a).test(b) || globOf(b).test(a)
  assert.equal(
    named.filter((path) => !covered.some((file) => isSame(path, file))),
    [],
  )
  assert.equal(
    covered.filter((file) => !named.some((path) => isSame(path, file))),
    [],
  )
})

const planted: readonly (readonly [path: string, text: string])[] = [
  ['a.sh', 'pct snapshot "$1" before'],
  ['a.sh', 'version=$(timeout 5 /usr/bin/pveversion)'],
  ['a.sh', 'pvesm "$1" local'],
  ['a.sh', 'pct start "$1" --debug 1'],
  ['a.sh', 'x=qm\n"$x" snapshot "$1" before'],
  ['a.sh', `sh -c 'pvesm alloc "$1"'`],
  ['a.sh', 'pmxcfs -l'],
  ['host-script/high-availability.sh', 'ha-manager crm-command "$@"\nsend_crm_command migrate ct:100 pve2'],
  ['a.ts', "await commands.run(node, [\n  'pvesh',\n  'delete',\n  `/nodes/${node}/lxc/${vmid}`,\n])"],
  ['a.ts', "await commands.run(node, [guestCliToolName(copy), 'suspend', String(vmid)])"],
  ['a.ts', "await commands.run(node, ['pct', ...words])"],
  ['a.ts', 'await queryPveApi(commands, node, `/nodes/${node}/disks/list`)'],
  ['a.ts', "await queryPveApi(commands, node, '/cluster/resources', '--full', '1')"],
  ['a.ts', "const program = 'pveum'"],
  ['a.py', 'api(f"/nodes/{NODE}/syslog")'],
  ['a.service.njk', 'ExecStart=/usr/bin/pvesr disable'],
]

for (const [path, text] of planted)
  test(`the scan finds a call without a row: ${JSON.stringify(text)}`, () =>
    assert.not.equal(missingRows(callsIn({ path: `scripts/${path}`, text })), []))

test.run()
