/**
 * A simulated host without SSH, a clock or a deployer. The test calls the real host script, which runs the rendered
 * quorate-app against the test double of Docker.
 */
import { execFileSync } from 'node:child_process'
import { cpSync, existsSync, mkdirSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { randomUUID } from 'node:crypto'
import { join } from 'node:path'
import * as assert from 'uvu/assert'
import { applicationCommand, applicationRuntimePartId } from '../../../../renderers/shared/model/application.ts'
import { buildFileBytes } from '../../../../scripts/lib/bundle/fill-placeholders.ts'
import type { LabRendering } from '../../../../scripts/lib/bundle/rendering.ts'
import { uploadAndStageHostFiles, type StagedFile } from '../../../../scripts/lib/hosts/client/stage.ts'
import { readFileLines, readIfExists, writeWithFolders } from '../../../../scripts/lib/simulator/host-folder.ts'
import { installSimulatedDebian, preconfigureSimulatedHost } from '../../../../scripts/lib/simulator/install-debian.ts'
import { provideSimulatedDocker } from '../../../../scripts/lib/simulator/install-docker.ts'
import { simulatedProgramsFolder } from '../../../../scripts/lib/simulator/lab.ts'
import { linkSystemPrograms } from '../../../../scripts/lib/simulator/system-programs.ts'
import { renderAppLab } from '../../../deployment/labs/app-lab.ts'
import { connectToFolder, contentSha256, minimalManifest, openLocalSession } from '../../../deployment/local-host.ts'
import { rawQuery, rawWrite } from '../../../deployment/raw-calls.ts'
import { createMemoryFolder } from '../../../memory-folder.ts'
import { cachedFakeSecrets } from '../../../quick-secrets.ts'

/** The files of lab/apps/shop/, and further keys for its entry in services/apps.yaml. */
export interface Shop {
  readonly compose: string
  readonly files?: Readonly<Record<string, string>>
  readonly keys?: object
}

export interface StepHost {
  /** The host's root folder. */
  readonly folder: string
  /** Runs a shell command as root. The output includes standard error. */
  run(command: string): Promise<{ readonly exit: number | null; readonly output: string }>
  /** Like `run`, but fails unless the command succeeds. */
  sh(command: string): Promise<string>
  write(path: string, text: string): void
  read(path: string): string | null
  /** Pulls the missing images, stages the files, and starts the rollback timer. */
  arm(shop: Shop): Promise<void>
  /** Returns why that has failed, or null. */
  activate(): Promise<string | null>
  confirm(): Promise<void>
  /** As the deployer does. Returns the kinds of the records in the reply, such as "reverted" or "stuck". */
  revert(): Promise<readonly string[]>
  /** A step that succeeds and is confirmed. */
  deploy(shop: Shop): Promise<void>
  /** A step that is rolled back. Returns why its action has failed, or null if only a probe would have noticed. */
  deployAndRevert(shop: Shop): Promise<string | null>
  /** Fires the timers that are set now. */
  fireTimers(): Promise<void>
  /** After a power cut. Includes the timers that the boot sets. */
  boot(): Promise<void>
  /** Returns a function that takes the host back to this moment. */
  saveState(): () => void
  /** Replaces a program with a shell script that has this body. Null brings the program back. */
  replace(name: string, body: string | null): void
}

function renderShop({ compose, files = {}, keys = {} }: Shop): LabRendering {
  return renderAppLab({
    'services/apps.yaml': JSON.stringify({ shop: { hosts: ['docker'], ...keys } }),
    'apps/shop/compose.yaml': compose,
    'apps/shop/web.conf': null,
    ...Object.fromEntries(Object.entries(files).map(([name, text]) => [`apps/shop/${name}`, text])),
  })
}

/** The host has Docker and quorate-app, but no application. */
export async function withStepHost(use: (host: StepHost) => Promise<void>): Promise<void> {
  const base = createMemoryFolder('quorate-updates-')
  try {
    await use(await startStepHost(base))
  } finally {
    execFileSync('chmod', ['-R', 'u+rwX', base])
    rmSync(base, { recursive: true, force: true })
  }
}

const timeoutMs = 120_000

async function startStepHost(base: string): Promise<StepHost> {
  const [folder, overrides, bin] = [join(base, 'docker'), join(base, '.lab/overrides'), join(base, '.lab/bin')]
  const sim = join(folder, 'run/sim')
  installHost(folder, bin)
  mkdirSync(overrides)

  const connection = connectToFolder(folder, `${overrides}:${bin}:${linkSystemPrograms(join(base, '.lab'))}`)
  const session = openLocalSession(connection)
  await rawQuery(session, 'host', 'fence', [], [['raise', '1', 'token']], timeoutMs)
  let stepCount = 0
  let deployed: readonly string[] = []
  let staged = deployed
  const call = (verb: string, ...more: string[]) =>
    rawWrite(session, 'host', verb, [`g${stepCount}`, ...more], [], timeoutMs)

  const host: StepHost = {
    folder,
    replace(name, body) {
      if (body === null) rmSync(join(overrides, name))
      else writeFileSync(join(overrides, name), `#!/bin/sh\n${body}\n`, { mode: 0o755 })
    },
    async run(command) {
      const { exit, stdout } = await connection.exec(`exec 2>&1; cd "$QUORATE_ROOT"\n${command}`, '', timeoutMs)
      return { exit, output: stdout.trim() }
    },
    async sh(command) {
      const { exit, output } = await host.run(`set -e\n${command}`)
      assert.is(exit, 0, `${command}\n${output}`)
      return output
    },
    write: (path, text) => writeWithFolders(join(folder, path), text),
    read: (path) => readIfExists(join(folder, path)),
    async arm(shop) {
      const rendering = renderShop(shop)
      const part = rendering.hosts['docker']!.parts.find(({ application }) => application !== undefined)!
      const images = part.application!.services.map(({ image }) => image).join(' ')
      await host.sh(`for image in ${images}; do docker image inspect $image || docker pull $image; done`)

      const contents = part.files.map(({ path, mode, content }) => {
        return { path, mode, bytes: buildFileBytes(rendering.contents[content]!, cachedFakeSecrets(), {}) }
      })
      staged = contents.map(({ path }) => path)
      const removed = deployed.filter((path) => !staged.includes(path))
      const files = [...contents, ...removed.map((path) => ({ path, mode: '0644', bytes: null }))]
      stepCount += 1
      await uploadAndStageHostFiles(session, {
        host: 'host',
        generation: `g${stepCount}`,
        files: files.flatMap((file) => stageFile(folder, file)),
        actions: [applicationCommand('up', 'shop')],
        rollback: { rerun: true },
        copyRestoreActions: [],
        record: { manifest: minimalManifest, deployed: '{}\n' },
      })
      await call('arm', '600')
    },
    activate: () => call('activate').then(() => null, describeError),
    async confirm() {
      await call('confirm')
      deployed = staged
    },
    revert: async () => (await call('revert')).records.map(([kind = '']) => kind),
    async deploy(shop) {
      await host.arm(shop)
      assert.is(await host.activate(), null)
      await host.confirm()
    },
    async deployAndRevert(shop) {
      await host.arm(shop)
      const failure = await host.activate()
      const reply = await host.revert()
      assert.equal(reply, ['undid', 'reverted'], host.read(`var/lib/quorate/generations/g${stepCount}/journal`)!)
      return failure
    },
    async fireTimers() {
      for (const unit of readdirSync(join(sim, 'timers'))) {
        renameSync(join(sim, 'timers', unit), join(sim, 'firing', unit))
        await host.run(
          readFileLines(join(sim, 'firing', unit))
            .slice(1)
            .join(' '),
        )
        rmSync(join(sim, 'firing', unit))
      }
    },
    async boot() {
      for (const name of ['units', 'timers', 'firing', 'loaded'])
        for (const file of readdirSync(join(sim, name))) rmSync(join(sim, name, file), { recursive: true })
      host.write('proc/sys/kernel/random/boot_id', `${randomUUID()}\n`)
      await host.run('sim-boot')
      await host.fireTimers()
    },
    saveState() {
      const copy = join(base, `.saved-${randomUUID()}`)
      const saved = { stepCount, deployed, staged }
      execFileSync('cp', ['-a', folder, copy])
      return () => {
        execFileSync('sh', ['-c', 'chmod -R u+rwX "$1" && rm -rf "$1" && cp -a "$2" "$1"', 'sh', folder, copy])
        ;({ stepCount, deployed, staged } = saved)
      }
    },
  }
  await host.boot()
  return host
}

function installHost(folder: string, bin: string): void {
  const rendering = renderAppLab()
  const bundle = rendering.hosts['docker']!
  const runtime = { ...bundle, parts: bundle.parts.filter(({ id }) => id === applicationRuntimePartId) }
  cpSync(simulatedProgramsFolder, bin, { recursive: true })
  installSimulatedDebian(folder, runtime, rendering, [], [])
  provideSimulatedDocker(folder, bundle, true)
  preconfigureSimulatedHost(folder, runtime, rendering, cachedFakeSecrets())
  writeFileSync(join(folder, 'proc/uptime'), '100.00 100.00\n')
}

interface WantedFile {
  readonly path: string
  readonly mode: string
  /** Null removes the file. */
  readonly bytes: Buffer | null
}

function stageFile(folder: string, { path, mode, bytes }: WantedFile): readonly StagedFile[] {
  const live = join(folder, path)
  const expectedHash = existsSync(live) ? contentSha256(readFileSync(live, 'utf8')) : 'absent'
  const file = { path, mode, owner: 'root:root', store: 'disk', expectedHash } as const
  if (bytes === null) return [{ ...file, op: 'remove' }]

  const hash = contentSha256(bytes.toString())
  return hash === expectedHash ? [] : [{ ...file, op: 'put', hash, renderHash: hash, source: bytes, serial: null }]
}

function describeError(error: unknown): string {
  return error instanceof Error ? error.message : String(error)
}
