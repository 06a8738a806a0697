/**
 * The cost of hundreds of files on one host, measured in programs started, because nothing else there takes as long.
 */
import * as assert from 'uvu/assert'
import { uploadAndStageHostFiles, type StagedFile } from '../../scripts/lib/hosts/client/stage.ts'
import {
  suiteWithHost,
  callFencedVerb,
  contentSha256,
  minimalManifest,
  type LocalHost,
} from '../deployment/local-host.ts'
import { rawQuery } from '../deployment/raw-calls.ts'

const test = suiteWithHost('many files on a host')

const programs =
  'awk base64 cat chmod cmp cp df grep head install ln mv perl rm sed sha256sum stat sync tail tr wc'.split(' ')

/** Counts how often each program is started during `work`. */
async function started(host: LocalHost, work: () => Promise<unknown>): Promise<Readonly<Record<string, number>>> {
  for (const name of programs) host.replace(name, `echo ${name} >>"$QUORATE_ROOT/started"\nexec /usr/bin/${name} "$@"`)
  host.write('/started', '')
  await work()
  const names = (host.read('/started') ?? '').split('\n').slice(0, -1)
  return Object.fromEntries(programs.map((name) => [name, names.filter((each) => each === name).length]))
}

/** One third of the files is changed, one third added and one third removed. */
function filesOf(host: LocalHost, generation: string, count: number): readonly StagedFile[] {
  return Array.from({ length: count }, (_, index) => {
    const path = `/etc/web/${generation}/${index}.conf`
    const [before, after] = [`old ${index}\n`, `new ${index}\n`]
    if (index % 3 !== 1) host.write(path, before)
    const place = {
      path,
      mode: '0644',
      owner: 'root:root',
      store: 'disk',
      expectedHash: index % 3 === 1 ? 'absent' : contentSha256(before),
    } as const
    if (index % 3 === 2) return { ...place, op: 'remove' }
    return {
      ...place,
      op: 'put',
      hash: contentSha256(after),
      renderHash: contentSha256(`r ${after}`),
      source: Buffer.from(after),
      serial: null,
    }
  })
}

async function armed(host: LocalHost, generation: string, count: number): Promise<readonly StagedFile[]> {
  const files = filesOf(host, generation, count)
  await uploadAndStageHostFiles(host.session, {
    host: 'host',
    generation,
    files,
    origins: files.map(({ path }, index) => ({ path, origin: index % 2 ? 'created' : 'left', hash: 'absent' })),
    actions: [],
    copyRestoreActions: [],
    record: { manifest: minimalManifest, deployed: '{}\n' },
  })
  await callFencedVerb(host, 'arm', generation, '600')
  return files
}

const total = (counts: Readonly<Record<string, number>>) => Object.values(counts).reduce((sum, count) => sum + count, 0)

test('rolling back a file starts no more programs than installing it', async ({ host }) => {
  const cost = async (generation: string, count: number) => {
    const files = await armed(host, generation, count)
    const before = files.map(({ path }) => host.read(path))
    const there = await started(host, () => callFencedVerb(host, 'activate', generation))
    assert.not.equal(
      files.map(({ path }) => host.read(path)),
      before,
    )
    const back = await started(host, () => callFencedVerb(host, 'revert', generation))
    assert.equal(
      files.map(({ path }) => host.read(path)),
      before,
    )
    return { there, back }
  }
  const [few, many] = [await cost('g1', 3), await cost('g2', 15)]
  const each = (way: 'there' | 'back') => (total(many[way]) - total(few[way])) / 12
  assert.ok(each('back') <= each('there'), `${each('back')} for each instead of ${each('there')}`)
  assert.is(many.back['sync'], few.back['sync'], 'the number of syncs does not grow')
})

test('staging starts no more programs for fifteen files than for three', async ({ host }) => {
  const cost = async (generation: string, count: number) => {
    const counts = await started(host, () => armed(host, generation, count))
    await callFencedVerb(host, 'revert', generation)
    return counts
  }
  // The first step also installs the boot guard.
  await cost('g0', 3)
  assert.equal(await cost('g1', 15), await cost('g2', 3))
})

test('if the files cannot be saved together, they are saved one by one, and can be restored', async ({ host }) => {
  host.replace('perl', 'exit 127')
  const files = await armed(host, 'g1', 4)
  for (const verb of ['activate', 'revert']) await callFencedVerb(host, verb, 'g1')
  assert.equal(
    files.map(({ path }) => host.read(path)),
    ['old 0\n', null, 'old 2\n', 'old 3\n'],
  )
})

test('a confirmation and the clean-up start rm no more often for many files and generations', async ({ host }) => {
  const countRemovals = async (generation: string, count: number) => {
    await armed(host, generation, count)
    await callFencedVerb(host, 'activate', generation)
    return (await started(host, () => callFencedVerb(host, 'confirm', generation)))['rm']
  }
  assert.is(await countRemovals('g1', 3), await countRemovals('g2', 9))
  for (const [folder, index] of [
    ['created', 1],
    ['created', 7],
    ['left', 8],
  ])
    assert.is(host.read(`/var/lib/quorate/${folder}/%etc%web%g2%${index}.conf`), `/etc/web/g2/${index}.conf\tabsent\n`)
  assert.is((await started(host, () => callFencedVerb(host, 'prune')))['rm'], 1)
  assert.is(host.read('/var/lib/quorate/generations/g1/plan'), null)
})

test('show starts no more programs for eight files than for one, except base64', async ({ host }) => {
  const files = await armed(host, 'g1', 12)
  for (const verb of ['activate', 'confirm']) await callFencedVerb(host, verb, 'g1')
  const show = (count: number) =>
    started(host, async () => {
      const shown = files.filter(({ op }) => op === 'put').slice(0, count)
      const { records } = await rawQuery(
        host.session,
        'host',
        'show',
        [],
        shown.map(({ path }) => ['path', path]),
        60_000,
      )
      const texts = shown.map(({ path }) => Buffer.from(host.read(path) ?? '').toString('base64'))
      for (const kind of ['live', 'written'])
        assert.equal(
          records.filter(([first]) => first === kind).map((record) => record[4]),
          texts,
        )
    })
  const { base64: _, ...once } = await show(1)
  const { base64, ...many } = await show(8)
  assert.equal(many, once)
  assert.is(base64, 16)
})

test.run()
