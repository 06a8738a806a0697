/**
 * Opens the site from disk in a real browser, and checks that it makes no network requests, has no broken links and is
 * accessible.
 */
import { existsSync, readdirSync } from 'node:fs'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import axe from 'axe-core'
import { chromium, type Browser, type BrowserContext, type Page } from 'playwright-core'
import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import { emptyLabDesiredState } from '../../scripts/lib/bundle/render.ts'
import { generateDocsSitePages } from '../../scripts/lib/site/generate-pages.ts'
import { writeDocsSiteAtomically } from '../../scripts/lib/site/write-site.ts'
import { passedRehearsal } from '../review/rehearsal-reports.ts'
import { sampleCases } from '../tools/cases.ts'
import { createTempFolder } from '../tools/folders.ts'
import { mixedLiveState } from './live-states.ts'
import { buildSiteInput, planBetween, sizedLab } from './sized-lab.ts'

const program = ['/usr/bin/chromium', '/usr/bin/chromium-browser'].find((path) => existsSync(path))

interface Context {
  folder: string
  browser: Browser
  context: BrowserContext
  page: Page
  /** External requests that the pages made, and errors that they reported. */
  troubles: string[]
}

const test = suite<Context>('the site in a browser')

test.before(async (context) => {
  if (program === undefined) return
  context.folder = createTempFolder()
  const all = buildSiteInput(sizedLab(3, 7))
  const more = {
    plan: planBetween(emptyLabDesiredState('example'), all.rendering),
    rehearsal: passedRehearsal,
    live: mixedLiveState,
  }
  await writeDocsSiteAtomically(generateDocsSitePages({ ...all, ...more }), join(context.folder, 'site'))
  // Chromium cannot use its sandbox as root.
  const args = process.getuid?.() === 0 ? ['--no-sandbox'] : []
  context.browser = await chromium.launch({ executablePath: program, args })
  // The Content Security Policy applies to the pages' scripts. axe is injected from outside the page.
  context.context = await context.browser.newContext({ colorScheme: 'light' })
  context.page = await context.context.newPage()
  context.troubles = []
  context.page.on('console', (message) => context.troubles.push(`${message.type()}: ${message.text()}`))
  context.page.on('pageerror', (error) => context.troubles.push(error.message))
  context.page.on('request', (request) => {
    if (!/^(file|data):/.test(request.url())) context.troubles.push(`asked for ${request.url()}`)
  })
})

test.after(async ({ browser }) => {
  await browser?.close()
})

/** Skipped if no browser is installed. */
const check = program === undefined ? test.skip : test
if (program === undefined) process.stdout.write('no Chromium here: apt-get install chromium\n')

function urlOf({ folder }: Context, file: string): string {
  return pathToFileURL(join(folder, 'site', file)).href
}

check('every page loads from disk without errors or network requests, and has no broken link', async (context) => {
  const { folder, page, troubles } = context
  const files = readdirSync(join(folder, 'site')).filter((name) => name.endsWith('.html'))
  const places = new Map<string, ReadonlySet<string>>()
  const links: string[] = []
  for (const file of files) {
    await page.goto(urlOf(context, file))
    const found = await page.evaluate(() => {
      const { document } = globalThis as unknown as { document: Dom }
      return {
        ids: [...document.querySelectorAll('[id]')].map((element) => element.id),
        links: [...document.querySelectorAll('a')].map((element) => element.getAttribute('href') ?? ''),
      }
    })
    assert.is(new Set(found.ids).size, found.ids.length, `${file} has an id twice`)
    places.set(file, new Set(found.ids))
    links.push(...found.links.map((link) => (link.startsWith('#') ? `${file}${link}` : link)))
  }
  const dead = [...new Set(links)].filter((link) => {
    const [file = '', id] = link.split('#')
    return !(places.has(file) && (id === undefined || places.get(file)?.has(decodeURIComponent(id)) === true))
  })
  assert.equal(dead, [])
  assert.ok(links.length > 500)
  assert.equal(troubles, [])
})

check('axe finds no serious accessibility violation on any kind of page', async (context) => {
  for (const file of sampleCases(axed, 3)) {
    await context.page.goto(urlOf(context, file))
    assert.equal(await violations(context.page), [], file)
  }
})

check('the dark colour scheme has enough contrast', async (context) => {
  const { page } = context
  await page.emulateMedia({ colorScheme: 'dark' })
  for (const file of sampleCases(
    ['index.html', 'failures.html', 'services.html', 'rehearsal.html', 'rollout.html'],
    3,
    1,
  )) {
    await page.goto(urlOf(context, file))
    assert.equal(await violations(page, ['color-contrast']), [], file)
  }
  await page.emulateMedia({ colorScheme: 'light' })
})

const kinds = ['index', 'host-pve2', 'networks', 'services', 'failures', 'addresses', 'rollout', 'rehearsal', 'search']
const axed = kinds.map((name) => `${name}.html`)

check('axe reports an input without a label', async (context) => {
  await context.page.goto(urlOf(context, 'hosts.html'))
  await context.page.evaluate(() => {
    const { document } = globalThis as unknown as { document: Dom }
    document.querySelector('input').removeAttribute('aria-label')
    document.querySelector('input').removeAttribute('placeholder')
  })
  assert.equal(await violations(context.page), ['label'])
})

check('the search finds a host by its address, using only the keyboard', async (context) => {
  const { page } = context
  await page.goto(urlOf(context, 'services.html'))
  await page.focus('input')
  await page.keyboard.type('10.0.1.53')
  await page.keyboard.press('Enter')
  await page.waitForURL(/search\.html\?q=/)
  assert.is(await page.locator('tbody tr:visible a').first().textContent(), 'dns1')
  await page.fill('input', 'no such thing')
  assert.match((await page.textContent('[role=status]')) ?? '', /^0 of \d+$/)
})

check('a table can be sorted by a column, in both directions', async (context) => {
  const { page } = context
  await page.goto(urlOf(context, 'hosts.html'))
  const names = () => page.locator('tbody th').allTextContents()
  await page.focus('thead th:nth-child(4) button')
  await page.keyboard.press('Enter')
  assert.equal((await names()).slice(0, 3), ['pve1', 'pve2', 'pve3'])
  await page.keyboard.press('Enter')
  assert.is((await names()).at(-1), 'pve1')
  assert.is(await page.getAttribute('thead th:nth-child(4)', 'aria-sort'), 'descending')
})

check("a link to a file expands that file's content", async (context) => {
  const { page } = context
  await page.goto(urlOf(context, 'service-keepalived.html'))
  await page.locator('tr', { hasText: '/etc/keepalived/keepalived.conf' }).locator('a').first().click()
  await page.waitForSelector('pre:visible')
  assert.match((await page.textContent('details[open] pre')) ?? '', 'vrrp_instance')
})

check('the Content Security Policy blocks an injected script', async (context) => {
  const { page, troubles } = context
  await page.goto(urlOf(context, 'index.html'))
  await page.evaluate(() => {
    const { document } = globalThis as unknown as { document: Dom }
    const script = document.createElement('script')
    script.textContent = 'document.title = "taken"'
    document.body.append(script)
  })
  assert.is.not(await page.title(), 'taken')
  assert.match(troubles.splice(0).join('\n'), 'Content Security Policy')
})

/** Runs `body` with the screen of a phone. */
async function onPhone({ page }: Context, body: () => Promise<void>): Promise<void> {
  const size = page.viewportSize()!
  await page.setViewportSize({ width: 390, height: 800 })
  try {
    await body()
  } finally {
    await page.setViewportSize(size)
  }
}

check('on a phone, nothing scrolls sideways, and no text is tiny or squeezed', async (context) => {
  await onPhone(context, async () => {
    for (const file of [...axed, 'hosts.html', 'host-dns1.html', 'network-services.html', 'service-keepalived.html']) {
      await context.page.goto(urlOf(context, file))
      assert.equal(await findLayoutProblems(context.page), [], file)
    }
  })
})

check('on a phone, each diagram is shown once, and each cell has the name of its column', async (context) => {
  const { page } = context
  await onPhone(context, async () => {
    for (const file of ['networks.html', 'rehearsal.html', 'index.html']) {
      await page.goto(urlOf(context, file))
      assert.is(await page.locator('svg:visible').count(), 1, file)
    }
    assert.is(await page.locator('svg a:visible').count(), await page.locator('.wide svg a').count())
    await page.goto(urlOf(context, 'hosts.html'))
    const labels = await page.evaluate(() => {
      const { document, getComputedStyle } = globalThis as unknown as DomWindow
      const cells = [...document.querySelectorAll('tbody tr:first-child td')]
      return cells.map((cell) => getComputedStyle(cell, '::before').content)
    })
    assert.equal(labels, ['"Description"', '"Kind"', '"Addresses"', '"Services"'])
    assert.equal(await violations(page), [])
  })
})

check('on a phone, the search hides the rows that do not match', async (context) => {
  await onPhone(context, async () => {
    await context.page.goto(`${urlOf(context, 'search.html')}?q=Application+7`)
    assert.equal(await context.page.locator('tbody tr:visible th').allTextContents(), ['app7'])
  })
})

async function findLayoutProblems(page: Page): Promise<readonly string[]> {
  return await page.evaluate(() => {
    const { document, getComputedStyle } = globalThis as unknown as DomWindow
    const width = (element: Element) => element.getBoundingClientRect().width
    const visible = (selector: string) => [...document.querySelectorAll(selector)].filter((each) => width(each) > 0)
    const report = (problem: string, elements: readonly Element[]) =>
      elements.map(({ textContent }) => `${problem}: ${textContent.trim().slice(0, 40)}`)
    const fontPx = (text: Element) => Number.parseFloat(getComputedStyle(text).fontSize) * text.getScreenCTM().a
    return [
      ...report(
        'scrolls',
        visible('html, .scroll').filter(({ scrollWidth, clientWidth }) => scrollWidth > clientWidth),
      ),
      ...report(
        'cut off',
        visible('svg text').filter((text) => text.getBoundingClientRect().right > 390),
      ),
      ...report(
        'tiny',
        visible('svg text').filter((text) => fontPx(text) < 12),
      ),
      ...report(
        'squeezed',
        visible('tbody th, td, dd').filter((cell) => cell.textContent.trim().length > 20 && width(cell) < 100),
      ),
    ]
  })
}

/** Returns the IDs of the rules for which axe finds serious violations. `rules` limits the check to those rules. */
async function violations(page: Page, rules?: readonly string[]): Promise<readonly string[]> {
  await page.evaluate(axe.source)
  return await page.evaluate(
    async (options) => {
      const { axe: checker } = globalThis as unknown as { axe: Checker }
      const { violations: all } = await checker.run(options)
      return all.filter(({ impact }) => impact === 'serious' || impact === 'critical').map(({ id }) => id)
    },
    { resultTypes: ['violations'], ...(rules === undefined ? {} : { runOnly: rules }) },
  )
}

interface Checker {
  run(options: object): Promise<{ readonly violations: readonly Violation[] }>
}

interface Violation {
  readonly id: string
  readonly impact: string
}

/** The subset of the DOM that is used here. The full DOM types would be visible in all other files too. */
interface Dom {
  readonly body: { append(element: Element): void }
  createElement(name: string): Element
  querySelector(selector: string): Element
  querySelectorAll(selector: string): Iterable<Element>
}

interface DomWindow {
  readonly document: Dom
  readonly getComputedStyle: (
    element: Element,
    pseudo?: string,
  ) => { readonly content: string; readonly fontSize: string }
}

interface Element {
  readonly clientWidth: number
  readonly scrollWidth: number
  getBoundingClientRect(): { readonly width: number; readonly right: number }
  /** `a` is the factor by which an SVG element is scaled. */
  getScreenCTM(): { readonly a: number }
  readonly id: string
  textContent: string
  getAttribute(name: string): string | null
  removeAttribute(name: string): void
}

test.run()
