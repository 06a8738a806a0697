/**
 * Runs shell scripts with only the given environment, as cron does. `npx` is a test double that runs quorate in this
 * process, with the script's environment and folder, so that quorate reaches the simulated hosts. `npm` does nothing.
 */
import { execFile } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import { join } from 'node:path'
import { json } from 'node:stream/consumers'
import { withEnvironment } from '../tools/environment.ts'
import { quorate } from './typing.ts'

interface NpxCall {
  readonly words: readonly string[]
  readonly env: NodeJS.ProcessEnv
  readonly cwd: string
}

export interface BareShell {
  run(script: string, cwd: string, env: NodeJS.ProcessEnv): Promise<{ readonly exit: unknown; readonly said: string }>
  close(): void
}

export async function startBareShell(folder: string): Promise<BareShell> {
  const [bin, socketPath] = [join(folder, 'bin'), join(folder, 'npx.socket')]
  mkdirSync(bin)
  const server = createServer((request, response) => {
    void json(request).then(async (call) => {
      const { words, env, cwd } = call as NpxCall
      response.end(JSON.stringify(await withEnvironment(env, cwd, async () => await quorate(words))))
    })
  })
  await once(server.listen(socketPath), 'listening')
  const npx = `#!${process.execPath}
const [option, name, ...words] = process.argv.slice(2)
if (option !== '--no-install' || name !== 'quorate') process.exit(127)
require('node:http').request({ socketPath: ${JSON.stringify(socketPath)}, method: 'POST', agent: false }, async (response) => {
  const { exit, out, said } = await require('node:stream/consumers').json(response)
  process.stdout.write(out)
  process.stderr.write(said.replace(out, ''))
  process.exitCode = exit
}).end(JSON.stringify({ words, env: process.env, cwd: process.cwd() }))
`
  writeFileSync(join(bin, 'npx'), npx, { mode: 0o755 })
  writeFileSync(join(bin, 'npm'), '#!/bin/sh\n', { mode: 0o755 })
  return {
    run: (script, cwd, env) =>
      new Promise((resolve) => {
        const options = { cwd, env: { ...env, PATH: `${bin}:${env['PATH']}` } }
        execFile('/bin/sh', ['-c', script], options, (error, out, err) =>
          resolve({ exit: error?.code ?? 0, said: out + err }),
        )
      }),
    close: () => void server.close(),
  }
}
