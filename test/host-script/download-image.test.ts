/** The node's download of images, with the real wget and unpackers against a server on loopback. */
import { execFile, execFileSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import { test as all } from 'uvu'
import * as assert from 'uvu/assert'
import script from '../../scripts/lib/host-script/download-image.sh'
import { describeJobProgress } from '../../scripts/lib/hosts/wait-for-job.ts'
import { withTempFolder } from '../tools/folders.ts'
import { findSystemProgram } from '../tools/system-path.ts'
import { testUnlessSkipped } from '../tools/unless.ts'

const missing = ['wget', 'xz', 'zstd'].find((program) => findSystemProgram(program) === null)
const test = testUnlessSkipped(missing === undefined ? null : `${missing} not installed`, all)

/** pvesm is a test double, and retries do not wait. */
const call = `set -fu; R=$PWD S=$PWD creation_files=$PWD/making/$$
pvesm() { echo "$R/storage/\${2##*/}"; }
wget() { command wget --no-proxy --waitretry 0 "$@"; }
${script.text}
provide_download "$@" && echo "$downloaded_volume"`

interface Download {
  readonly content?: 'import' | 'iso'
  readonly checksum?: string
  /** The server closes the connection halfway. */
  readonly isCutOff?: boolean
  /** The number of guests that want the file at the same time. */
  readonly guests?: number
}

const download = (body: Buffer, { content = 'import', checksum, isCutOff = false, guests = 1 }: Download = {}) =>
  withTempFolder(async (cwd) => {
    for (const folder of ['making', 'etc']) mkdirSync(join(cwd, folder))
    writeFileSync(join(cwd, 'etc/hostname'), 'pve1\n')
    let requests = 0
    const server = createServer((_, response) => {
      requests += 1
      response.writeHead(200, { 'content-length': body.length * (isCutOff ? 2 : 1), connection: 'close' }).end(body)
    })
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
    const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/disk.img?a=1&b=$(false)`
    const sum = checksum ?? createHash('sha512').update(body).digest('hex')
    const run = () =>
      new Promise<string>((resolve) => {
        execFile('sh', ['-c', call, 'sh', content, 'local', 'sha512', sum, url, '1'], { cwd }, (error, stdout) =>
          resolve(`${error === null ? 'ok' : 'failed'}: ${stdout.trim()}`),
        )
      })
    const outputs = await Promise.all(Array.from({ length: guests }, run))
    server.close()
    const files = readdirSync(join(cwd, 'storage')).map((name) => readFileSync(join(cwd, 'storage', name)))
    return { output: [...new Set(outputs)].join('\n'), files, requests }
  })

/** The header of a version 3 qcow2 image. */
function qcow2({ bytes = 2 ** 24, backingFileOffset = 0, incompatibleFeatures = 0 } = {}): Buffer {
  const header = Buffer.alloc(512)
  header.write('514649fb00000003', 'hex')
  header.writeBigUInt64BE(BigInt(backingFileOffset), 8)
  header.writeBigUInt64BE(BigInt(bytes), 24)
  header.writeBigUInt64BE(BigInt(incompatibleFeatures), 72)
  return header
}

const raw = Buffer.concat([Buffer.from('boot sector'), Buffer.alloc(300_000)])
const pack = (program: string, input: Buffer) => execFileSync(program, ['-c'], { input })

test('an image is unpacked, and named after its checksum and its real format', async () => {
  for (const [image, format] of [[qcow2(), 'qcow2'] as const, [raw, 'raw'] as const])
    for (const body of [image, ...['xz', 'gzip', 'zstd'].map((program) => pack(program, image))]) {
      const { output, files } = await download(body)
      assert.match(output, new RegExp(String.raw`^ok: local:import/quorate-[\da-f]{64}\.${format}$`))
      assert.ok(files.length === 1 && files[0]?.equals(image))
    }
  assert.match((await download(pack('xz', raw), { content: 'iso' })).output, /^ok: local:iso\/quorate-\w+\.iso$/)
})

test('guests that need the same image at the same time share one download', async () => {
  const { output, requests } = await download(pack('xz', raw), { guests: 3 })
  assert.match(output, /^ok: \S+$/)
  assert.is(requests, 1)
})

test('a download that is corrupt, truncated or refers to files on the node fails and leaves no file', async () => {
  const cases: readonly (readonly [Buffer, Download, RegExp])[] = [
    [raw, { checksum: 'a'.repeat(128) }, /wrong checksum/],
    [raw, { isCutOff: true }, /the download failed/],
    [pack('xz', raw).subarray(0, 60), {}, /xz could not unpack/],
    [pack('gzip', qcow2({ backingFileOffset: 256 })), {}, /backing file/],
    [qcow2({ incompatibleFeatures: 4 }), {}, /external data file/],
    [Buffer.from('# Disk DescriptorFile\n'), {}, /VMDK/],
    [qcow2(), { content: 'iso' }, /use "image"/],
  ]
  for (const [body, options, message] of cases) {
    const { output, files } = await download(body, options)
    assert.match(output, /^failed/)
    assert.match(output, message)
    assert.equal(files, [])
  }
})

test('an image that is larger than the disk is refused, and the error suggests a disk size', async () => {
  assert.match((await download(qcow2({ bytes: 3.5 * 2 ** 30 }))).output, /^failed: .*disk: 4GiB/)
})

test("wget's progress can be read while it runs, and its file is gone afterwards", () =>
  withTempFolder(async (cwd) => {
    for (const folder of ['making', 'etc']) mkdirSync(join(cwd, folder))
    writeFileSync(join(cwd, 'etc/hostname'), 'pve1\n')
    const listLogs = () => readdirSync(join(cwd, 'making')).filter((name) => name.endsWith('.download'))
    const readProgress = () => describeJobProgress(readFileSync(join(cwd, 'making', listLogs()[0] ?? ''), 'utf8'))
    const seen: (string | null)[] = []
    const server = createServer((_, response) => {
      response.writeHead(200, { 'content-length': 64 * 2 ** 20 }).write(Buffer.alloc(35 * 2 ** 20))
      const timer = setInterval(() => {
        if (seen.push(readProgress()) < 500 && seen.at(-1)?.includes('35 MiB') !== true) return
        clearInterval(timer)
        response.end(Buffer.alloc(29 * 2 ** 20))
      }, 20)
    })
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
    const args = ['iso', 'local', 'sha512', '0', `http://127.0.0.1:${(server.address() as AddressInfo).port}/a.iso`]
    await new Promise((resolve) => void execFile('sh', ['-c', call, 'sh', ...args], { cwd }, resolve))
    server.close()
    assert.equal([seen.at(-1), listLogs()], ['50%, 35 MiB downloaded', []])
  }))

all.run()
