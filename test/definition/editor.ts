/**
 * Simulates an editor that runs yaml-language-server on a lab's files, with its diagnostics, completions and hover
 * texts.
 */
import { readFile } from 'node:fs/promises'
import { createRequire } from 'node:module'
import { fileURLToPath, pathToFileURL } from 'node:url'
import { join } from 'node:path'
import { getLanguageService, type LanguageService } from 'yaml-language-server'
import { quoratePackageRoot } from '../../scripts/lib/roots.ts'

export interface YamlEditor {
  /** Returns the diagnostics for `text` as if it were the content of `file`, a path in the repository. */
  underlined(file: string, text: string): Promise<readonly string[]>
  /** Returns the completions at the end of the text. */
  offered(file: string, text: string): Promise<readonly CompletionOffer[]>
  /** Returns the hover text for the first occurrence of `word`. */
  explained(file: string, text: string, word: string): Promise<string>
}

export interface CompletionOffer {
  readonly label: string
  readonly documentation: string
}

/** The editor finds a schema only through the first line of each file. */
export function openYamlEditor(): YamlEditor {
  const service = getLanguageService({
    schemaRequestService: (uri) => readFile(fileURLToPath(uri), 'utf8'),
    workspaceContext: { resolveRelativePath: (path, resource) => new URL(path, resource).href },
  })
  service.configure({ validate: true, hover: true, completion: true, schemas: [] })
  return {
    async underlined(file, text) {
      const found = await service.doValidation(createDocument(file, text), false)
      return found.map(
        ({ message, range }) =>
          `${range.start.line + 1}:${range.start.character + 1} ${typeof message === 'string' ? message : message.value}`,
      )
    },
    async offered(file, text) {
      const opened = createDocument(file, text)
      const { items } = await service.doComplete(opened, opened.positionAt(text.length), false)
      return items.map(({ label, documentation }) => ({
        label,
        documentation: typeof documentation === 'object' ? documentation.value : (documentation ?? ''),
      }))
    },
    async explained(file, text, word) {
      const opened = createDocument(file, text)
      const hover = await service.doHover(opened, opened.positionAt(text.indexOf(word) + 1))
      return JSON.stringify(hover?.contents ?? '')
    },
  }
}

type TextDocument = Parameters<LanguageService['doValidation']>[0]

interface TextDocuments {
  readonly TextDocument: { create(uri: string, language: string, version: number, text: string): TextDocument }
}

// The server accepts only documents created by vscode-languageserver-textdocument, which is a dependency of the server
// and not of quorate.
const requireFromServer = createRequire(createRequire(import.meta.url).resolve('yaml-language-server'))
const { TextDocument: textDocuments } = requireFromServer('vscode-languageserver-textdocument') as TextDocuments

let version = 0

/** Uses a new version each time, because the server caches its results by document version. */
function createDocument(file: string, text: string): TextDocument {
  return textDocuments.create(pathToFileURL(join(quoratePackageRoot, file)).href, 'yaml', ++version, text)
}
