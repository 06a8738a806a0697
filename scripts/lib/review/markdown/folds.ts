/** The folded sections at the end of the pull request comment. */
import { sumBy } from '../../../../renderers/shared/collections.ts'
import { collapsedSection } from './markdown.ts'

export interface Fold {
  /** HTML, so it must not contain untrusted text. */
  readonly title: string
  /** Returns the content, if possible in `maxChars` characters. */
  readonly format: (maxChars: number) => string
}

/** Every fold keeps its title. If its content does not fit into `maxChars`, it refers to the artifact instead. */
export function joinFolds(folds: readonly Fold[], maxChars: number, artifactHint: string): string {
  const reference = `Too long for this comment. It is ${artifactHint}.`
  let spareChars = maxChars - sumBy(folds, ({ title }) => collapsedSection(title, reference).length + 1)
  const sections = folds.map(({ title, format }) => {
    const content = format(spareChars)
    if (content.length > spareChars) return collapsedSection(title, reference)
    spareChars -= content.length
    return collapsedSection(title, content)
  })
  return sections.join('\n')
}

/** Counts the lines that are not empty or hidden. A folded section counts as one, and must not contain another. */
export function countVisibleLines(markdown: string): number {
  const closed = markdown.replaceAll(/^<details>[^]*?^<\/details>$/gm, 'title')
  return closed.split('\n').filter((line) => line !== '' && !line.startsWith('<!--')).length
}
