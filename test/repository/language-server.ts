/** Runs yaml-language-server as VS Code does, so that the server itself resolves the paths in a repository's settings. */
import { fork } from 'node:child_process'
import { EventEmitter, once } from 'node:events'
import { basename, join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { repositoryRoot } from '../conventions/source-tree.ts'

export interface LanguageServer {
  /** Opens a file, and returns its diagnostics and the completions at its end. Each path can be opened once. */
  open(
    path: string,
    text: string,
  ): Promise<{ readonly underlined: readonly string[]; readonly offered: readonly string[] }>
  close(): void
}

interface Message {
  readonly id?: number | string
  readonly method?: string
  readonly params?: { readonly uri?: string }
  readonly result?: unknown
}

/** `settings` is the content of .vscode/settings.json. It must disable the schema store, which is online. */
export async function startLanguageServer(
  folder: string,
  settings: Readonly<Record<string, unknown>>,
): Promise<LanguageServer> {
  if (settings['yaml.schemaStore.enable'] !== false) throw new Error('the settings enable the schema store')
  const yaml = { schemas: settings['yaml.schemas'], schemaStore: { enable: false } }
  const program = join(repositoryRoot, 'node_modules/yaml-language-server/bin/yaml-language-server')
  const server = fork(program, ['--node-ipc'], { execArgv: [] })
  const send = (message: object) => void server.send({ jsonrpc: '2.0', ...message })

  const events = new EventEmitter().setMaxListeners(0)
  server.on('message', ({ id, method, params, result }: Message) => {
    if (method === undefined) events.emit(`response ${id}`, result)
    else if (id === undefined) events.emit(`${method} ${params?.uri}`, params)
    else {
      send({ id, result: method === 'workspace/configuration' ? [yaml, {}, {}, {}] : null })
      events.emit(method)
    }
  })
  const receive = async <Result>(event: string) =>
    (await once(events, event, { signal: AbortSignal.timeout(60_000) }))[0] as Result
  let requests = 0
  const request = <Result>(method: string, params: object) => {
    send({ id: (requests += 1), method, params })
    return receive<Result>(`response ${requests}`)
  }

  const rootUri = pathToFileURL(folder).href
  const workspaceFolders = [{ uri: rootUri, name: basename(folder) }]
  await request('initialize', { processId: process.pid, rootUri, workspaceFolders, capabilities: {} })
  send({ method: 'initialized', params: {} })
  await receive('workspace/configuration')

  return {
    async open(path, text) {
      const uri = pathToFileURL(join(folder, path)).href
      const lines = text.split('\n')
      const position = { line: lines.length - 1, character: lines.at(-1)?.length }
      send({ method: 'textDocument/didOpen', params: { textDocument: { uri, languageId: 'yaml', version: 1, text } } })
      const [{ diagnostics }, { items }] = await Promise.all([
        receive<{ diagnostics: { message: string }[] }>(`textDocument/publishDiagnostics ${uri}`),
        request<{ items: { label: string }[] }>('textDocument/completion', { textDocument: { uri }, position }),
      ])
      return { underlined: diagnostics.map(({ message }) => message), offered: items.map(({ label }) => label) }
    },
    close: () => void server.kill(),
  }
}
