/**
 * The layout shared by all pages. Each page is one file with inline style and script, so that it can be opened from
 * disk, mailed and printed.
 */
import { createHash } from 'node:crypto'
import type { DocsSiteInputData } from './site-data.ts'
import frame from './frame.html'
import { fillHtmlTemplate, html, type Markup } from './markup.ts'

export interface DocsSiteHtmlFile {
  /** The file name. All pages are in one folder. */
  readonly file: string
  readonly text: string
}

export interface DocsSitePageContent {
  readonly file: string
  readonly title: string
  /** The file name of the navigation page that this page belongs under. If absent, the page's own file name is used. */
  readonly navSection?: string
  readonly content: Markup
}

/** The pages in the navigation bar, in order. */
export const docsSiteNavigationPages: Readonly<Record<string, string>> = {
  'index.html': 'Overview',
  'hosts.html': 'Hosts',
  'networks.html': 'Networks',
  'services.html': 'Services',
  'addresses.html': 'Addresses',
  'failures.html': 'Failures',
  'rollout.html': 'Rollout',
  'rehearsal.html': 'Rehearsal',
}

/** `files` has the file names of all pages of the site. */
export function wrapInDocsSiteLayout(
  { lab, revision }: DocsSiteInputData,
  files: ReadonlySet<string>,
  { file, title, navSection, content }: DocsSitePageContent,
): DocsSiteHtmlFile {
  const links = Object.entries(docsSiteNavigationPages)
    .filter(([target]) => files.has(target))
    .map(([target, name]) =>
      target === (navSection ?? file)
        ? html`<a href="${target}" aria-current="${target === file ? 'page' : 'true'}">${name}</a>`
        : html`<a href="${target}">${name}</a>`,
    )
  const from = revision === null ? null : `, revision ${revision}`
  const page = fillHtmlTemplate(unindentedLayout, {
    policy,
    title: `${title} · ${lab.name}`,
    lab: lab.name,
    nav: links,
    content,
    from,
  })
  return { file, text: page.toString() }
}

const unindentedLayout = { text: frame.text.replaceAll(/^ +/gm, '') }

/** Blocks all external resources, and all scripts except the layout's own. */
const policy = html`<meta
  http-equiv="Content-Security-Policy"
  content="default-src 'none'; img-src data:; style-src '${cspHash('style')}'; script-src '${cspHash('script')}'; base-uri 'none'"
/>`

/** Hashes the element's text in the form that Content Security Policy expects. */
function cspHash(element: 'style' | 'script'): string {
  const text = unindentedLayout.text.split(`<${element}>`)[1]?.split(`</${element}>`)[0] ?? ''
  return `sha256-${createHash('sha256').update(text).digest('base64')}`
}
