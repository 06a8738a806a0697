/** Finds calls of Proxmox VE's programs in source text. It reports too much rather than too little: what it cannot read has a "*" in its signature. */
import type { SourceFile } from '../../house/source-tree.ts'

export interface Site {
  readonly path: string
  /** The program and what selects its action: "pct start", "pvesh get /cluster/options". "tool" is pct or qm. */
  readonly signature: string
  readonly options: readonly string[]
  /** Inside a longer text, where it is usually advice in a message. */
  readonly isInText: boolean
}

const programs = [
  'pct qm qmrestore vzdump vma ha-manager pmxcfs lxc-(?:attach|start|stop|info|ls)',
  'pve(?:sh|am|sm|sr|cm|um|node|ceph|version|subscription|update|upgrade|report|perf|daemon|proxy|statd|scheduler|\\dto\\d|-firewall)',
  'proxmox-(?:boot-tool|backup-client|firewall)',
].flatMap((names) => names.split(' '))
const program = `(?:${programs.join('|')})`

/** All of pct and qm. After a variable, one of these words is a call through that variable. */
const guestCommands =
  `agent cleanup clone cloudinit config console cpusets create delsnapshot destroy df disk enter exec fsck fstrim guest importdisk importovf list
  listsnapshot migrate monitor mount move-disk move-volume pending pull push reboot remote-migrate rescan reset resize restore resume rollback sendkey set showcmd
  shutdown snapshot start status stop suspend template terminal unlink unlock unmount wait`.split(/\s+/)
const guestCommand = `(?:${guestCommands.join('|')})`

const withoutSubcommand = /^(?:vzdump|qmrestore|pmxcfs|pveversion|lxc-.*)$/
const groups = /^(?:pvesh .*|\S+ (?:disk|guest|crm-command|qdevice|kernel|rules)|.* node-maintenance)$/

/** `words`: a command, with "*" for what is not literal. */
export function siteOf(path: string, words: readonly string[], isInText = false): Site {
  let length = words.length === 1 || withoutSubcommand.test(words[0] ?? '') ? 1 : 2
  while (length < (words[0] === 'pvesh' ? 3 : 4) && groups.test(words.slice(0, length).join(' '))) length += 1
  const signature = Array.from({ length }, (_, index) => words[index] ?? '*').join(' ')
  const own = words.includes('--') ? words.slice(0, words.indexOf('--')) : words
  return { path, signature, options: own.filter((word) => /^--[\w-]+$/.test(word)), isInText }
}

export function withoutComments(text: string): string {
  return text.replaceAll(/^\s*(?:#|\/\/|\/?\*(?:\*| |\/)|import ).*$/gm, (line) => (/^\s*\*\)/.test(line) ? line : ''))
}

export function sitesIn({ path, text }: SourceFile): readonly Site[] {
  const code = withoutComments(text)
  const find = (pattern: string) => [...code.matchAll(new RegExp(pattern, 'g'))]
  const mentions = find(String.raw`(?<![\w./-])${program}(?![\w.-])|(?<=bin/)${program}(?![\w.-])`)
  const isShell = !/\.(?:ts|js|py)$/.test(path)
  const named = mentions.flatMap(({ 0: name, index }) => {
    const [before, after] = [code.slice(code.lastIndexOf('\n', index) + 1, index), code.slice(index + name.length)]
    // pmxcfs is also the name of a store. As a program it has options.
    if (name === 'pmxcfs' && !/^['", ]+-/.test(after)) return []
    if (isShell && ((/=\s?$/.test(before) && !before.startsWith('Exec')) || after.startsWith('"')))
      return siteOf(path, [name])
    if (!isShell && /['"`](?:\/[\w/]+\/)?$/.test(before) && /^['"`]/.test(after))
      return siteOf(
        path,
        /[[,(]\s*\S[\w/]*$/.test(code.slice(0, index).slice(-80)) ? [name, ...listWords(after.slice(1))] : [name],
      )
    return siteOf(path, [name, ...shellWords(after)], !isShell || isQuoted(before))
  })
  if (mentions.length === 0 && !/tool|guest_kind|vmid/i.test(code)) return named
  const inShell = find(String.raw`(?:"\$\w+"|\$\{[^{}]*\}|\{\w+\}|\$\w+) (?=${guestCommand} +["$\d{])`).map(
    ({ 0: start, index }) => siteOf(path, ['tool', ...shellWords(code.slice(index + start.length))], !isShell),
  )
  const inLists = find(
    String.raw`(?:\[\s*[\w.]+(?:\([^()]*\))?|(?<![\w'"])[\w.]*[tT]ool\w*)(?=,\s*['"]${guestCommand}['"])`,
  ).map(({ 0: start, index }) => siteOf(path, ['tool', ...listWords(code.slice(index + start.length))]))
  return [...named, ...inShell, ...(isShell ? [] : inLists)]
}

/** Command substitutions start again outside of quotes. */
function isQuoted(before: string): boolean {
  const rest = before.slice(before.replaceAll('$((', '   ').lastIndexOf('$(') + 1).replaceAll(/'[^']*'|"[^"]*"/g, '')
  return /['"]/.test(rest)
}

function literal(word: string): string {
  return word.replaceAll(/\$\{[^{}\n]*\}|\{[\w[\]'.]+\}|\$[\w@*]+/g, '*')
}

/** Up to the end of the command, or of the sentence. */
export function shellWords(text: string): readonly string[] {
  const command = /^[^\n|;&()<>`',:]*/.exec(literal(text.slice(0, 400)))?.[0] ?? ''
  return command.replaceAll('"', '').split(/\s+/).filter(Boolean)
}

/** The items that follow in a list or among arguments. `text` starts before a comma. */
export function listWords(text: string): readonly string[] {
  const item = /\s*,\s*(?:'([^']*)'|f?"([^"]*)"|`([^`]*)`|((?:[^,()[\]\n]|\((?:[^()]|\([^()]*\))*\)|\[[^[\]]*\])+))/gy
  return [...text.matchAll(item)].map(([, single, double, template]) => literal(single ?? double ?? template ?? '*'))
}

/** Paths of the API, whichever function gets them. One that no method precedes is taken to be read. */
export function apiCallsIn({ path, text }: SourceFile): readonly Site[] {
  const code = literal(withoutComments(text))
  const paths =
    /(?<=['"`= ])(?<!(?:get|set|create|delete|"\*")['",\s`]+)\/(?:nodes|cluster|access|pools|storage|version)\b[\w/*-]*/g
  return [...code.matchAll(paths)].map(({ 0: api, index }) =>
    siteOf(path, ['pvesh', 'get', api, ...listWords(code.slice(index + api.length + 1))]),
  )
}

/** Paths below /etc/pve, and names that only its files have. */
export function pveFilesIn({ text }: SourceFile): readonly string[] {
  const code = literal(withoutComments(text)).replaceAll(/(?<=\/|\*)"|"(?=[/*])/g, '')
  const found = code.matchAll(
    /(?<=\/etc\/pve\/)[\w/*.-]*[\w*]|(?<=['"`])(?:(?:ha\/)?\w+\.cfg|\.members|\.vmlist)(?=['"`])|(?<=\*\/)(?:ha\/\w+(?:\.cfg)?|local\b)/g,
  )
  return [...found].map(([path]) => path)
}
