/** What the check of a container's paths makes of a node's files, without a deployment. */
import { execFileSync } from 'node:child_process'
import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import { findPathProblems } from '../../../scripts/lib/proxmox/guests/passthrough/missing-paths.ts'
import type { PveQueryRunner } from '../../../scripts/lib/proxmox/pvesh.ts'
import { renderHardwareLab } from '../../deployment/labs/guest-lab.ts'
import { createTempFolder } from '../../tools/folders.ts'

const test = suite('paths of a node')
let root: string

test.before.each(() => void (root = createTempFolder()))

const node: PveQueryRunner = {
  query(_node, [program, ...args]) {
    const env = { QUORATE_ROOT: root, PATH: `${root}/bin:${process.env['PATH']}` }
    const stdout = execFileSync(String(program), args.map(String), { env, encoding: 'utf8' })
    return Promise.resolve({ exit: 0, stdout, stderr: '' })
  },
}

async function listProblems(...sources: readonly string[]): Promise<readonly string[]> {
  const bindMounts = Object.fromEntries(sources.map((source, index) => [`/m${index}`, { source }]))
  const paths = renderHardwareLab({ wiki: { bindMounts } }).guests?.['wiki']?.nodePaths ?? []
  return (await findPathProblems(node, 'pve1', paths)).map(({ what }) => what)
}

test('a source below /dev is a block device, which may be a symbolic link', async () => {
  mkdirSync(join(root, 'dev/disk/by-label'), { recursive: true })
  writeFileSync(join(root, 'dev/sdb1'), '')
  symlinkSync('../../sdb1', join(root, 'dev/disk/by-label/films'))
  assert.equal(await listProblems('/dev/sdb1', '/dev/disk/by-label/films', '/dev/sdc1'), [
    'pve1 has no device /dev/sdc1',
  ])
})

test('a mount that hangs is named, and the paths after it are not waited for', async () => {
  mkdirSync(join(root, 'bin'))
  const timeout = '#!/bin/sh\ncase $* in */nas/*) exit 124 ;; esac\nshift 3\nexec "$@"\n'
  writeFileSync(join(root, 'bin/timeout'), timeout, { mode: 0o755 })
  assert.equal(await listProblems('/bin', '/tank', '/nas/films', '/nas/music'), [
    'pve1 has no folder /tank',
    '/nas/films on pve1 gives no answer within 60 s',
  ])
})

test.run()
