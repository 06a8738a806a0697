/** Keeps the plaintext secrets of a rendering out of diffs, pages and rendered files. The hosts get them unchanged. */
import type { FileContent } from '../../../renderers/renderer.ts'
import { isRecord, mapValues } from '../../../renderers/shared/collections.ts'
import {
  findPlaintextSecrets,
  findSecretAlertUrls,
  findSecretsInCommand,
} from '../../../renderers/shared/plaintext-secrets/find-secrets.ts'
import {
  createValueHider,
  hiddenValue,
  hidePlaintextSecrets,
  hideSecretsInCommand,
  listDistinctiveValues,
} from '../../../renderers/shared/plaintext-secrets/hide-secrets.ts'
import { alertingServices } from '../../../renderers/shared/health/alert-targets.ts'
import { isCustomPart } from '../../../renderers/shared/model/part.ts'
import type { FileManifest, LabRendering, PartManifest } from './rendering.ts'
import { formatWithPlaceholders } from './text.ts'

/** Whether the user has written the file's text, instead of a service. */
export function isOwnText({ id, application }: PartManifest, { asFound }: FileManifest): boolean {
  return isCustomPart(id) || application !== undefined || asFound === true
}

const valuesByRendering = new WeakMap<LabRendering, readonly string[]>()

/** The secrets in the user's own files, commands and alert URLs, to be hidden in every other place too. */
export function listValuesToHide(rendering: LabRendering): readonly string[] {
  return valuesByRendering.getOrInsertComputed(rendering, () => {
    const paths = new Map<string, string>()
    const alertContents = new Set<string>()
    const commands = new Set<readonly string[]>()
    for (const part of Object.values(rendering.hosts).flatMap(({ parts }) => parts)) {
      const files = part.files.filter((file) => isOwnText(part, file))
      for (const { content, path } of files) paths.set(content, path)
      if (alertingServices.includes(part.service)) for (const { content } of part.files) alertContents.add(content)
      if (!isCustomPart(part.id) && part.application === undefined) continue
      for (const each of [...(files[0]?.onChange.acts ?? []), ...part.onRemove.acts, ...part.check, ...part.probe])
        if ('run' in each) commands.add(each.run)
    }

    const read = (content: string) => formatWithPlaceholders(rendering.contents[content] ?? [])
    const inFiles = [...paths].flatMap(([content, path]) => findPlaintextSecrets(read(content), path))
    const inUrls = [...alertContents].map(read).flatMap(findSecretAlertUrls)
    return listDistinctiveValues([...inFiles, ...inUrls, ...[...commands].flatMap(findSecretsInCommand)])
  })
}

/** For output only. The digests remain those of the real contents. */
export function hideSecretsInRendering(rendering: LabRendering): LabRendering {
  const hideValues = createValueHider(listValuesToHide(rendering))
  const files = Object.values(rendering.hosts).flatMap(({ parts }) => parts.flatMap((part) => part.files))
  const paths = new Map(files.map(({ content, path }) => [content, path]))

  const hiddenTexts = new Map<string, string>()
  const hideText = (text: string, path: string) =>
    hiddenTexts.getOrInsertComputed(`${path}\n${text}`, () => hideValues(hidePlaintextSecrets(text, path)))
  const hiddenObjects = new Map<object, unknown>()
  const hide = (value: unknown, key: string, path: string): unknown => {
    if (typeof value === 'string') return value.length < 8 && path === '' ? value : hideText(value, path)
    if (typeof value !== 'object' || value === null || ('base64' in value && typeof value.base64 === 'string'))
      return value
    return hiddenObjects.getOrInsertComputed(value, () => {
      if (Array.isArray(value))
        return (key === 'run' ? hideSecretsInCommand(value.map(String)) : value).map((item) => hide(item, '', path))
      // The settings of a service may have a file's text too.
      const filePath = isRecord(value) && typeof value['path'] === 'string' ? value['path'] : ''
      return mapValues(value as Record<string, unknown>, (item, name) =>
        hide(item, name, name === 'text' ? filePath : ''),
      )
    })
  }

  const contents = mapValues(
    rendering.contents,
    (text, content) => hide(text, '', paths.get(content) ?? '') as FileContent,
  )
  return { ...(hide({ ...rendering, contents: {} }, '', '') as LabRendering), contents }
}

const placeholderStart = /<(?:secret|key) /

/**
 * Hides what `other` takes from the lab's secrets. So the change that moves a value there does not show it, even if
 * nothing else says that it is secret. Every line of the result corresponds to the same line of `text`.
 */
export function hideMovedValues(text: string, other: string): string {
  if (!other.includes('<secret ')) return text
  if (/^<secret [^<>]+>\s*$/.test(other) && !placeholderStart.test(text)) return text.replaceAll(/\S.*/g, hiddenValue)

  const lines = text.split('\n')
  const otherLines = new Set(other.split('\n'))
  const ownLines = new Set(lines)
  const moved = [...otherLines].filter((line) => line.includes('<secret ') && !ownLines.has(line))
  const starts = moved.map((line) => line.slice(0, line.indexOf('<secret ')).replace(/["']$/, '').trimStart())
  const hideLine = (line: string) => {
    const start = starts.find((each) => each !== '' && line.trimStart().startsWith(each))
    if (start === undefined || otherLines.has(line) || placeholderStart.test(line) || line.includes(hiddenValue))
      return line
    return `${line.slice(0, line.indexOf(start))}${start}${hiddenValue}`
  }
  return lines.map(hideLine).join('\n')
}
