/**
 * Finds the commands, options, lab files and lab keys that a message names, and looks them up in the command line and
 * the schema. A word counts only if its context shows that it is such a name, as in: set "KEY" in lab.yaml.
 */
import { renderers } from '../../renderers/index.ts'
import { findClosestName } from '../../renderers/shared/did-you-mean.ts'
import { createCliRunner } from '../../scripts/cli/command-line.ts'
import { buildSchemaDocs, type SchemaKeyDoc } from '../../scripts/lib/definition/schema/key-docs.ts'
import { assembleLabJsonSchema } from '../../scripts/lib/definition/schema/schema.ts'

export interface NameInMessage {
  readonly kind: 'command' | 'option' | 'topic' | 'file' | 'key'
  readonly name: string
  readonly exists: boolean
}

async function readHelp(command: readonly string[]): Promise<string> {
  let help = ''
  const out = (text: string) => void (help += text)
  await createCliRunner(
    { out, note: out, colour: false, columns: 120, live: false },
    { isWorkflow: false, onInterrupt() {}, onLeak() {}, readOutput: () => Promise.resolve([]) },
  )([...command, '--help'])
  return help
}

async function readOptions(command: readonly string[]): Promise<[string, readonly string[]][]> {
  const help = await readHelp(command)
  const children = help.includes('[command]') ? (help.match(/(?<=^ {2})(?!help|quorate|npx)[a-z][a-z-]+/gm) ?? []) : []
  const below = await Promise.all(children.map((child) => readOptions([...command, child])))
  return [[command.join(' '), help.match(/(?<=^ {2}(?:-\w, )?)--[a-z-]+/gm) ?? []], ...below.flat()]
}

const optionsByCommand = new Map([...(await readOptions([])), ['help', []]])
const commandGroups = new Set([...optionsByCommand.keys()].flatMap((name) => name.split(' ').slice(0, -1)))
const allOptions = new Set([...optionsByCommand.values()].flat())

const topics = buildSchemaDocs(assembleLabJsonSchema(renderers))
const flatten = (doc: SchemaKeyDoc): readonly SchemaKeyDoc[] => [doc, ...doc.keys.flatMap(flatten)]
const keyDocs = topics.flatMap(flatten)
const labFiles = new Set([...topics.map(({ file }) => file), 'secrets.yaml'])

export function findNamesInMessage(text: string): readonly NameInMessage[] {
  return [findCommands, findBareOptions, findTopics, findFiles, findKeys].flatMap((find) => find(text))
}

/** Arguments end at punctuation, or at a word that continues the sentence. */
const commandPattern =
  /(?<![\w./-])quorate ([a-z][a-z-]*)(?![\w…-])(?=((?: (?!(?:and|or|then|quorate)\b)[^\s"`,;()|&]*[^\s"`,;()|&.:])*))/g

function findCommands(text: string): readonly NameInMessage[] {
  return [...text.matchAll(commandPattern)].flatMap(({ 1: verb = '', 2: rest = '', index }): NameInMessage[] => {
    const name = verb + (commandGroups.has(verb) ? (/^ [a-z][a-z-]*/.exec(rest)?.[0] ?? '') : '')
    const options = optionsByCommand.get(name)
    // "quorate" is also the subject of many sentences, and an adjective.
    const isCommand =
      /(?:[rR]un: +|--no-install )$/.test(text.slice(0, index)) ||
      (/["`]/.test(text.charAt(index - 1)) && !/ [a-z]+ [a-z]+/.test(rest)) ||
      /^(?: [A-Z…]+)* --[a-z]/.test(rest) ||
      commandGroups.has(verb)
    if (options === undefined) return isCommand ? [{ kind: 'command', name, exists: false }] : []
    return [
      { kind: 'command', name, exists: true },
      ...(rest.match(/(?<= )--[a-z][a-z-]*/g) ?? []).map((option): NameInMessage => ({
        kind: 'option',
        name: `${name} ${option}`,
        exists: options.includes(option),
      })),
    ]
  })
}

/** For example "add --adopt". An option of another program must be written with its command. */
function findBareOptions(text: string): readonly NameInMessage[] {
  const names = text.match(
    /(?<=(?:(?:^|[,;.] |or |and )add|\b(?:use|omit|with|without|or)) ["`]?)--[a-z][a-z-]*(?![\w…-])/gi,
  )
  return (names ?? []).map((name) => ({ kind: 'option', name, exists: allOptions.has(name) }))
}

function findTopics(text: string): readonly NameInMessage[] {
  const names = text.match(/(?<=quorate explain )[a-z][\w.-]*(?=["`)]|$)/g) ?? []
  return names.map((name) => ({ kind: 'topic', name, exists: hasKey(name) }))
}

function findFiles(text: string): readonly NameInMessage[] {
  // A bare name may be a daemon's file, so it counts only if it resembles a lab file.
  const bare = (text.match(/(?<= )[a-z-]+\.ya?ml/g) ?? []).filter(
    (name) => findClosestName(name, [...labFiles], 2) !== null,
  )
  const names = [...bare, ...(text.match(/(?<=\blab\/)[a-z-]+\.ya?ml|\bservices\/[a-z\d-]+\.ya?ml/g) ?? [])]
  return names.map((name) => ({ kind: 'file', name, exists: labFiles.has(name) }))
}

const keyPath = String.raw`[a-z][a-zA-Z\d]*(?:\.[a-zA-Z\d]+)*`
const editVerb = String.raw`\b(?:[sS]et|[aA]dd|[wW]rite|[rR]emove|[rR]aise|[cC]hange|under)`
const inFile = String.raw` (?:in|to|from) (?:lab/)?(?<file>[\w/…-]+\.yaml)`
const keyPatterns = [
  String.raw`${editVerb} "(?<key>${keyPath}):(?: [^"]*)?"(?:${inFile})?`,
  String.raw`${editVerb}  (?<key>${keyPath}): (?:.*? ${inFile})?`,
  String.raw`${editVerb} (?<key>${keyPath}): (?:true|false|[\d\[{])`,
  String.raw`(?:(?:^|[,;.] |\bor |\band )(?:[sS]et|[rR]aise)|\bunder) "(?<key>${keyPath})"`,
  String.raw`${editVerb} "(?<key>[a-z]+[A-Z]\w+)"`,
  String.raw`"(?<key>${keyPath})(?::[^"]*)?"${inFile}`,
  String.raw`${editVerb} (?<key>[a-z]+[A-Z.][\w.]+|[a-z]+(?=:))(?:: \S+)?${inFile}`,
].map((pattern) => new RegExp(pattern, 'g'))

function findKeys(text: string): readonly NameInMessage[] {
  return (
    keyPatterns
      .flatMap((pattern) => [...text.matchAll(pattern)])
      // The keys under "options" are passed on to a daemon, so the schema does not list them.
      .filter(({ index }) => !/^[^,;]+ (?:under|to|in) "?[\w.]*options\b/.test(text.slice(index)))
      .map(({ groups: { key = '', file = '' } = {} }) => {
        const place = file.replace(/^(nodes|guests)\/.*/, '$1/NAME.yaml')
        return labFiles.has(place)
          ? { kind: 'key', name: `${key} in ${place}`, exists: hasKey(key, place) }
          : { kind: 'key', name: key, exists: hasKey(key) }
      })
  )
}

/** A message may omit the start of a path. Placeholders such as NAME are not part of it. */
function hasKey(key: string, file?: string): boolean {
  const normalize = (path: string) => `.${path.replace(/\.[A-Z]+\b/g, '')}`
  const end = normalize(key)
  return keyDocs.some((doc) => (file ?? doc.file) === doc.file && normalize(doc.key).endsWith(end))
}
