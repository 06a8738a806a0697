/** The host script's state files are lost or damaged on disk. Runs the real host script on a folder. */
import { execFileSync } from 'node:child_process'
import { readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import { findDriftedFiles } from '../../scripts/lib/hosts/state/assess.ts'
import { inspectHost } from '../../scripts/lib/hosts/state/inspect.ts'
import { rollBackStepOnAllHosts } from '../../scripts/lib/engine/step/roll-back-step.ts'
import { uploadAndStageHostFiles, type StagedFile } from '../../scripts/lib/hosts/client/stage.ts'
import {
  callFencedVerb,
  contentSha256,
  createLocalHost,
  minimalManifest,
  type LocalHost,
} from '../deployment/local-host.ts'
import type { StepJob } from '../../scripts/lib/engine/step/job.ts'
import type { StepContext } from '../../scripts/lib/engine/step/context.ts'
import { useAndClose } from '../tools/closing.ts'
import { sampleCases } from '../tools/cases.ts'
import { rawQuery } from '../deployment/raw-calls.ts'

const test = suite('host script: damaged state files')

const names = ['a', 'b'] as const
const pathOf = (name: string) => `/etc/web/${name}.conf`
const state = '/var/lib/quorate'

function put(name: string, before: string, after: string): StagedFile {
  const place = {
    path: pathOf(name),
    mode: '0644',
    owner: 'root:root',
    store: 'disk',
    expectedHash: contentSha256(before),
  } as const
  return {
    ...place,
    op: 'put',
    hash: contentSha256(after),
    renderHash: contentSha256(after),
    source: Buffer.from(after),
    serial: null,
  }
}

const text = (name: string, version: number) => `${name} ${version}\n`.repeat(5)

async function activated(host: LocalHost, version: number): Promise<void> {
  const files = names.map((name) => put(name, text(name, version - 1), text(name, version)))
  const actions = [{ unit: 'web.service', do: 'restart' }] as const
  const record = { manifest: minimalManifest, deployed: `{"commit":null,"rollout":"${version}"}\n` }
  const generation = `00000${version}-s0001`
  await uploadAndStageHostFiles(host.session, {
    host: 'host',
    generation,
    files,
    actions,
    copyRestoreActions: [],
    record,
  })
  await callFencedVerb(host, 'arm', generation, '600')
  await callFencedVerb(host, 'activate', generation)
}

/** Creates a host with two files deployed and confirmed at version 1, or at a later version if `versions` is given. */
async function deployed(versions = 1): Promise<LocalHost> {
  const host = await createLocalHost()
  for (const name of names) host.write(pathOf(name), text(name, 0))
  for (let version = 1; version <= versions; version += 1) {
    await activated(host, version)
    await callFencedVerb(host, 'confirm', `00000${version}-s0001`)
  }
  return host
}

const inPlace = (host: LocalHost) => names.map((name) => host.read(pathOf(name)))
const at = (version: number) => names.map((name) => text(name, version))

const damages: Readonly<Record<string, (file: string) => void>> = {
  emptied: (file) => writeFileSync(file, ''),
  truncated: (file) => writeFileSync(file, readFileSync(file).subarray(0, Math.floor(statSync(file).size * 0.6))),
  'filled with zeros': (file) => writeFileSync(file, Buffer.alloc(statSync(file).size)),
  gone: (file) => rmSync(file),
}

/** Lists the non-empty files below a folder, as relative paths. */
function filesIn(folder: string): readonly string[] {
  return readdirSync(folder, { recursive: true, encoding: 'utf8' })
    .filter((name) => statSync(join(folder, name)).isFile() && statSync(join(folder, name)).size > 0)
    .toSorted()
}

/** The host's copy of the script is left out, because the timer calls it and systemd would have nothing to run. */
const pendingFiles = [
  'plan',
  'plan.sum',
  'plan.copy',
  'journal',
  'units',
  'deadline',
  'old/0',
  'old/0.is',
  'old/1',
  'new/0',
]

/** Saves the host's current state and returns a function that restores it. */
function snapshotHost(host: LocalHost): () => void {
  const copy = `${host.root}-saved`
  const copyTree = (from: string, to: string) => execFileSync('cp', ['-a', from, to])
  copyTree(host.root, copy)
  return () => {
    rmSync(host.root, { recursive: true })
    copyTree(copy, host.root)
    host.session.setFence(1)
  }
}

for (const [turn, [how, damage]] of Object.entries(damages).entries()) {
  test(`if any file of an unconfirmed generation is ${how}, the rollback still restores all files and restarts the unit`, () =>
    useAndClose(deployed(), async (host) => {
      await activated(host, 2)
      const restore = snapshotHost(host)
      for (const name of sampleCases(pendingFiles, 2, turn)) {
        restore()
        damage(join(host.root, state, 'generations/000002-s0001', name))
        const restarts = () => host.systemctlCalls().filter((line) => line === 'restart web.service').length
        const before = restarts()
        const { records } = await callFencedVerb(host, 'revert', '000002-s0001')
        assert.equal([inPlace(host), records.at(-1)], [at(1), ['reverted', 'deployer']], `${name} ${how}`)
        assert.is(restarts(), before + 1, `${name} ${how}`)
      }
    }))

  test(`if any state file of a host is ${how}, inspection gives the same result, and the next step works`, () =>
    useAndClose(deployed(2), async (host) => {
      const known = filesIn(join(host.root, state)).filter((name) => !/^(generations|adopted)\//.test(name))
      assert.ok(known.includes('files') && known.includes('fence'), known.join())
      const before = await inspectHost('host', host.session)
      const restore = snapshotHost(host)
      // The state format must never be guessed. A damaged format file is reported, with instructions.
      const guessable = known.filter((each) => each !== 'format')
      for (const name of sampleCases(guessable, 2, turn)) {
        restore()
        host.write(pathOf('b'), 'by hand\n')
        damage(join(host.root, state, name))
        const after = await inspectHost('host', host.session)
        const drift = findDriftedFiles(new Map([['host', after]]))
        assert.equal(drift, [{ host: 'host', path: pathOf('b'), kind: 'edited' }], `${name} ${how}`)
        assert.equal([after.manifest, after.deployed], [before.manifest, before.deployed], `${name} ${how}`)
        host.write(pathOf('b'), text('b', 2))
        const raised = await rawQuery(host.session, 'host', 'fence', [], [['raise', '3', 'token']], 10_000)
        assert.is(raised.refused, null, `${name} ${how}`)
        host.session.setFence(3)
        await activated(host, 3)
        await callFencedVerb(host, 'confirm', '000003-s0001')
        assert.equal(inPlace(host), at(3))
      }
    }))
}

test('a superseded run is still refused after the fence file is lost', () =>
  useAndClose(deployed(2), async (host) => {
    await rawQuery(host.session, 'host', 'fence', [], [['raise', '2', 'other']], 10_000)
    writeFileSync(join(host.root, state, 'fence'), '')
    const refused = await callFencedVerb(host, 'prune').then(
      () => null,
      (error: Error) => error.message,
    )
    assert.match(refused ?? '', 'the fencing token on this host is 2')
  }))

test('if the saved old content is lost, a rollback leaves the new file in place and suggests --override', () =>
  useAndClose(createLocalHost(), async (host) => {
    for (const name of names) host.write(pathOf(name), text(name, 0))
    await activated(host, 1)
    writeFileSync(join(host.root, state, 'generations/000001-s0001/old/1'), '')
    const clock = { now: () => 0, sleep: () => Promise.resolve() }
    const tools = { session: host.session, clock, report: () => {} } as unknown as StepContext
    const job = {
      step: { ids: [1] },
      steps: 1,
      stages: [{ host: 'host', generation: '000001-s0001' }],
    } as unknown as StepJob
    const { host: end } = await rollBackStepOnAllHosts(tools, job, 0)
    assert.is(end?.state, 'unknown')
    assert.match(end?.detail ?? '', `${pathOf('b')}: the saved previous content is damaged`)
    assert.match(end?.detail ?? '', `--override host:${pathOf('b')}`)
    assert.equal(inPlace(host), [text('a', 0), text('b', 1)])
  }))

test('rolling back a confirmed step restores the correct content even if its saved copy is damaged', () =>
  useAndClose(deployed(2), async (host) => {
    writeFileSync(join(host.root, state, 'generations/000002-s0001/old/0'), '')
    const file = { ...put('a', text('a', 2), ''), hash: '-', source: '000002-s0001/old/0' } as StagedFile
    await uploadAndStageHostFiles(host.session, {
      host: 'host',
      generation: '000002-b0001',
      files: [file],
      actions: [],
      copyRestoreActions: [],
      record: null,
    })
    for (const verb of ['arm', 'activate'])
      await callFencedVerb(host, verb, '000002-b0001', ...(verb === 'arm' ? ['600'] : []))
    assert.is(host.read(pathOf('a')), text('a', 1))
  }))

test('state files that an older release wrote later take precedence over their backup copies', () =>
  useAndClose(deployed(2), async (host) => {
    const copy = (name: string) => host.read(`${state}/copy/${name}`) ?? ''
    assert.is(copy('files'), host.read(`${state}/files`))
    const [row = ''] = copy('files').split('\n')
    // The state that a step leaves after it has removed the last file.
    host.write(`${state}/files`, `${row}\n`)
    host.write(`${state}/deployed`, '{"commit":null,"rollout":"later"}\n')
    const { managed, deployed: last } = await inspectHost('host', host.session)
    assert.equal([managed.length, last?.rollout], [1, 'later'])
  }))

test.run()
