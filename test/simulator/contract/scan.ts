/**
 * Finds calls of Proxmox VE programs in source text. It prefers false positives to missed calls, and writes "*" in a
 * signature for anything that it cannot read.
 */
import type { SourceFile } from '../../conventions/source-tree.ts'

export interface CallSite {
  readonly path: string
  /**
   * The program and the arguments that select its action, such as "pct start" or "pvesh get /cluster/options". "tool"
   * means pct or qm.
   */
  readonly signature: string
  readonly options: readonly string[]
  /** True if the match is inside a longer text, which is usually advice in a message. */
  readonly isInText: boolean
}

const programs = [
  'pct qm qmrestore vzdump vma ha-manager pmxcfs lxc-(?:attach|start|stop|info|ls)',
  'pve(?:sh|am|sm|sr|cm|um|node|ceph|version|subscription|update|upgrade|report|perf|daemon|proxy|statd|scheduler|\\dto\\d|-firewall)',
  'proxmox-(?:boot-tool|backup-client|firewall)',
].flatMap((names) => names.split(' '))
const program = `(?:${programs.join('|')})`

/** All subcommands of pct and qm. A variable followed by one of them counts as a call through that variable. */
const guestCommands =
  `agent cleanup clone cloudinit config console cpusets create delsnapshot destroy df disk enter exec fsck fstrim guest importdisk importovf list
  listsnapshot migrate monitor mount move-disk move-volume pending pull push reboot remote-migrate rescan reset resize restore resume rollback sendkey set showcmd
  shutdown snapshot start status stop suspend template terminal unlink unlock unmount wait`.split(/\s+/)
const guestCommand = `(?:${guestCommands.join('|')})`

const withoutSubcommand = /^(?:vzdump|qmrestore|pmxcfs|pveversion|lxc-.*)$/
const groups = /^(?:pvesh .*|\S+ (?:disk|guest|crm-command|qdevice|kernel|rules)|.* node-maintenance)$/

/** `words` is the command, with "*" for each part that is not literal. */
export function createCallSite(path: string, words: readonly string[], isInText = false): CallSite {
  let length = words.length === 1 || withoutSubcommand.test(words[0] ?? '') ? 1 : 2
  while (length < (words[0] === 'pvesh' ? 3 : 4) && groups.test(words.slice(0, length).join(' '))) length += 1
  const signature = Array.from({ length }, (_, index) => words[index] ?? '*').join(' ')
  const ownArgs = words.includes('--') ? words.slice(0, words.indexOf('--')) : words
  return { path, signature, options: ownArgs.filter((word) => /^--[\w-]+$/.test(word)), isInText }
}

export function withoutComments(text: string): string {
  return text.replaceAll(/^\s*(?:#|\/\/|\/?\*(?:\*| |\/)|import ).*$/gm, (line) => (/^\s*\*\)/.test(line) ? line : ''))
}

export function findCallSites({ path, text }: SourceFile): readonly CallSite[] {
  const code = withoutComments(text)
  const find = (pattern: string) => [...code.matchAll(new RegExp(pattern, 'g'))]
  const mentions = find(String.raw`(?<![\w./-])${program}(?![\w.-])|(?<=bin/)${program}(?![\w.-])`)
  const isShell = !/\.(?:ts|js|py)$/.test(path)
  const named = mentions.flatMap(({ 0: name, index }) => {
    const [before, after] = [code.slice(code.lastIndexOf('\n', index) + 1, index), code.slice(index + name.length)]
    // "pmxcfs" is also the name of a store. It counts as a program only if options follow.
    if (name === 'pmxcfs' && !/^['", ]+-/.test(after)) return []
    if (isShell && ((/=\s?$/.test(before) && !before.startsWith('Exec')) || after.startsWith('"')))
      return createCallSite(path, [name])
    if (!isShell && /['"`](?:\/[\w/]+\/)?$/.test(before) && /^['"`]/.test(after))
      return createCallSite(
        path,
        /[[,(]\s*\S[\w/]*$/.test(code.slice(0, index).slice(-80)) ? [name, ...listWords(after.slice(1))] : [name],
      )
    return createCallSite(path, [name, ...shellWords(after)], !isShell || isQuoted(before))
  })
  if (mentions.length === 0 && !/tool|guest_kind|vmid/i.test(code)) return named
  const inShell = find(String.raw`(?:"\$\w+"|\$\{[^{}]*\}|\{\w+\}|\$\w+) (?=${guestCommand} +["$\d{])`).map(
    ({ 0: start, index }) => createCallSite(path, ['tool', ...shellWords(code.slice(index + start.length))], !isShell),
  )
  const inLists = find(
    String.raw`(?:\[\s*[\w.]+(?:\([^()]*\))?|(?<![\w'"])[\w.]*[tT]ool\w*)(?=,\s*['"]${guestCommand}['"])`,
  ).map(({ 0: start, index }) => createCallSite(path, ['tool', ...listWords(code.slice(index + start.length))]))
  return [...named, ...inShell, ...(isShell ? [] : inLists)]
}

/** Quoting starts afresh inside a command substitution. */
function isQuoted(before: string): boolean {
  const rest = before.slice(before.replaceAll('$((', '   ').lastIndexOf('$(') + 1).replaceAll(/'[^']*'|"[^"]*"/g, '')
  return /['"]/.test(rest)
}

function maskVariables(word: string): string {
  return word.replaceAll(/\$\{[^{}\n]*\}|\{[\w[\]'.]+\}|\$[\w@*]+/g, '*')
}

/** Returns the words up to the end of the command or sentence. */
export function shellWords(text: string): readonly string[] {
  const command = /^[^\n|;&()<>`',:]*/.exec(maskVariables(text.slice(0, 400)))?.[0] ?? ''
  return command.replaceAll('"', '').split(/\s+/).filter(Boolean)
}

/** Returns the remaining items of an array or argument list. `text` starts before a comma. */
export function listWords(text: string): readonly string[] {
  const item = /\s*,\s*(?:'([^']*)'|f?"([^"]*)"|`([^`]*)`|((?:[^,()[\]\n]|\((?:[^()]|\([^()]*\))*\)|\[[^[\]]*\])+))/gy
  return [...text.matchAll(item)].map(([, single, double, template]) =>
    maskVariables(single ?? double ?? template ?? '*'),
  )
}

/** Finds API paths, whichever function they are passed to. A path without a preceding method counts as a read. */
export function findApiCalls({ path, text }: SourceFile): readonly CallSite[] {
  const code = maskVariables(withoutComments(text))
  const paths =
    /(?<=['"`= ])(?<!(?:get|set|create|delete|"\*")['",\s`f]+)\/(?:nodes|cluster|access|pools|storage|version)\b(?!\$\/)[\w/*-]*/g
  return [...code.matchAll(paths)].map(({ 0: api, index }) =>
    createCallSite(path, ['pvesh', 'get', api, ...listWords(code.slice(index + api.length + 1))]),
  )
}

/** Finds paths below /etc/pve, and file names that occur only there. */
export function findPveFiles({ text }: SourceFile): readonly string[] {
  const code = maskVariables(withoutComments(text)).replaceAll(/(?<=\/|\*)"|"(?=[/*])/g, '')
  const found = code.matchAll(
    /(?<=\/etc\/pve\/)[\w/*.-]*[\w*]|(?<=['"`])(?:(?:ha\/)?\w+\.cfg|\.members|\.vmlist)(?=['"`])|(?<=\*\/)(?:ha\/\w+(?:\.cfg)?|local\b)/g,
  )
  return [...found].map(([path]) => path)
}
