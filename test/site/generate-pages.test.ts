import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../renderers/index.ts'
import { quorumCellsRenderer, generateSyntheticLab } from '../../scripts/lib/bench/synthetic-labs.ts'
import { emptyLabDesiredState } from '../../scripts/lib/bundle/render.ts'
import type { LabSourceFile } from '../../scripts/lib/definition/read-sources.ts'
import { generateDocsSitePages } from '../../scripts/lib/site/generate-pages.ts'
import type { LiveLabState } from '../../scripts/lib/site/live-state.ts'
import { fillHtmlTemplate, html } from '../../scripts/lib/site/markup.ts'
import { passedRehearsal } from '../review/rehearsal-reports.ts'
import { buildSiteInput, planBetween, sizedLab } from './sized-lab.ts'
import { mixedLiveState, sampleLiveState, healthyHostState } from './live-states.ts'

const example = sizedLab(3, 2)

function pagesOf(sources: readonly LabSourceFile[]): ReadonlyMap<string, string> {
  return new Map(generateDocsSitePages(buildSiteInput(sources)).map(({ file, text }) => [file, text]))
}

/** Returns the example lab's files with these edits applied. */
function changed(change: Readonly<Record<string, (text: string) => string>>): readonly LabSourceFile[] {
  return example.map((source) => ({ ...source, text: (change[source.path] ?? String)(source.text) }))
}

test('the same lab gives the same bytes, in whatever order its files are read', () => {
  assert.equal([...pagesOf(example)], [...pagesOf(example.toReversed())])
})

test('every host, network and service has a page', () => {
  const pages = pagesOf(example)
  for (const name of ['host-pve1', 'host-dns2', 'network-services', 'service-custom', 'index', 'search'])
    assert.ok(pages.has(`${name}.html`), name)
  assert.is(pages.has('rollout.html'), false)
})

test('the front page separates node failures from other failures, and names the corosync network', () => {
  const words = (pagesOf(example).get('index.html') ?? '').replaceAll(/<[^>]*>|\s+/g, ' ').replaceAll(/ +/g, ' ')
  assert.match(words, /any one node may fail; \d other failures cause an outage/)
  assert.match(words, 'cluster carries the corosync traffic')
})

const hostile = `</script><script>alert(1)</script><a href="javascript:alert(2)" onclick='x'>`

test('text from the lab is escaped on every page', () => {
  const pages = pagesOf(
    changed({
      'lab.yaml': (text) => text.replace(/^title: .*$/m, `title: ${JSON.stringify(hostile)}`),
      'networks.yaml': (text) => text.replace(/title: Guests.*$/m, `title: ${JSON.stringify(hostile)}`),
      'nodes/pve1.yaml': (text) => text.replace(/^title: .*$/m, `title: ${JSON.stringify(hostile)}`),
      'requirements.yaml': (text) => text.replace('text: The nodes work as one.', `text: ${JSON.stringify(hostile)}`),
      'services/custom.yaml': (text) =>
        text.replace('title: packets are forwarded', `title: ${JSON.stringify(hostile)}`),
      'files/nodes/etc/sysctl.d/60-forwarding.conf': (text) => `# ${hostile}\n${text}`,
    }),
  )
  for (const file of ['index', 'hosts', 'host-pve1', 'networks', 'network-services', 'search'])
    assert.match(pages.get(`${file}.html`) ?? '', '&lt;/script&gt;&lt;script&gt;alert(1)', file)
  for (const [file, text] of pages) {
    assert.is(text.split('<script').length, 2, file)
    assert.not.match(text, /<[^>]*(javascript:|onclick=)/, file)
  }
})

test('a secret is shown by its name only', () => {
  const text = pagesOf(example).get('host-pve1.html') ?? ''
  assert.match(text, 'auth_pass &lt;secret keepalived.services.password&gt;')
})

test('the rollout page shows the steps, or the reason why the rollout is refused', () => {
  const all = buildSiteInput(example)
  const found = planBetween(emptyLabDesiredState('example'), all.rendering)
  const page = (shown: typeof found) =>
    generateDocsSitePages({ ...all, plan: shown }).find(({ file }) => file === 'rollout.html')?.text ?? ''
  assert.is(found.kind, 'rollout')
  assert.match(page(found), /<h2>tinc.cluster on .*pve1/)
  const why = 'too few votes <b>'
  const refusal = { group: null, service: 'corosync', part: 'corosync', host: 'gone', why, waysOut: ['add one'] }
  assert.match(page({ kind: 'refused', refusals: [refusal] }), 'too few votes &lt;b&gt;')
})

test('a rehearsal is shown as a timeline and a table, and both mark outages that exceed their limit', () => {
  const [, step] = passedRehearsal.steps
  assert.ok(step)
  const measured = [
    { id: 'tinc.cluster@pve2', seconds: 7.25 },
    { id: 'corosync@pve2', seconds: 0.4 },
    { id: 'dnsmasq@<b>', seconds: 1.5 },
  ]
  const report = { ...passedRehearsal, steps: [{ ...step, measured }] }
  const pages = generateDocsSitePages({ ...buildSiteInput(example), rehearsal: report })
  const text = (pages.find(({ file }) => file === 'rehearsal.html')?.text ?? '').replaceAll(/\s+/g, ' ')
  const [drawing = '', phoneDrawing = '', table = ''] = text.split('</svg>')
  for (const svg of [drawing, phoneDrawing]) {
    assert.equal([svg.split('class="lost"').length - 1, svg.split('class="fault"').length - 1], [1, 2])
    assert.match(svg, /role="img"/)
    for (const shown of ['7.3 s', '0.4 s', '1.5 s']) assert.match(svg, `>${shown} `)
  }
  assert.match(table, 'tinc.cluster@pve2</a> <span class="bad">7.3 s</span>')
  assert.match(table, 'corosync@pve2</a> <span class="quiet">0.4 s</span>')
  assert.match(table, 'dnsmasq@&lt;b&gt;')
  assert.match(table, /up to 5 s/)
  assert.ok(pages.every((page) => page.text.includes('<a href="rehearsal.html"')))
})

test('a site is generated for a synthetic lab with thirty nodes and a custom service', () => {
  const sources = generateSyntheticLab({ hosts: 30, shape: 'one-vpn', edition: 0 })
  const pages = generateDocsSitePages(buildSiteInput(sources, [...renderers, quorumCellsRenderer]))
  assert.match(pages.find(({ file }) => file === 'service-cells.html')?.text ?? '', 'needs 2 of 3 votes')
  assert.is(pages.filter(({ file }) => file.startsWith('host-')).length, 30)
})

test('the site of the example lab is smaller than 2 MB', () => {
  const size = generateDocsSitePages(buildSiteInput(example)).reduce(
    (sum, { text }) => sum + Buffer.byteLength(text),
    0,
  )
  assert.ok(size < 2_000_000, `${size} bytes`)
})

const siteInput = buildSiteInput(sizedLab(3, 3))

function pagesWithState(live: LiveLabState | null): ReadonlyMap<string, string> {
  return new Map(
    generateDocsSitePages({ ...siteInput, live }).map(({ file, text }) => [file, text.replaceAll(/\s+/g, ' ')]),
  )
}

test("the front page shows each host's status and the time of the check, with problem hosts first", () => {
  const front = pagesWithState(mixedLiveState).get('index.html') ?? ''
  assert.match(front, 'As of 2026-01-03 10:20 UTC.')
  assert.match(front, '1 host unreachable, drift on 1, unfinished deployment on 1')
  const table = front.split('aria-label="Host status"')[1]?.split('</table>')[0] ?? ''
  const hosts = [...table.matchAll(/<th scope="row"><a href="host-(\w+)/g)].map(([, name]) => name)
  assert.equal(hosts, ['pve2', 'pve3', 'pve1'])
  assert.match(
    pagesWithState(sampleLiveState({ pve1: healthyHostState })).get('index.html') ?? '',
    '1 host as deployed',
  )
})

test("a host's page shows its status, and shows no commit or drift for an unreachable host", () => {
  const found = pagesWithState(mixedLiveState)
  const now = (name: string) => found.get(`host-${name}.html`)?.split('<h2>Status</h2>')[1]?.split('<h2')[0] ?? ''
  assert.match(now('pve1'), /a1b2c3d.*2026-01-02 03:04 UTC.*none/)
  assert.match(now('pve2'), /\/etc\/hosts&lt;b&gt;<\/span> edited/)
  assert.match(now('pve3'), 'timed out &lt;script&gt;')
  assert.not.match(now('pve3'), /Commit|Drift/)
  assert.match(now('app3'), 'Not checked')
})

test('without live state, no page has a status section', () => {
  for (const [file, text] of pagesWithState(null)) assert.not.match(text, /Host status|<h2>Status/, file)
})

test('a value is escaped, both between tags and in an attribute', () => {
  const value = `</script><img src=x onerror="alert('1')"> & more`
  const escaped = '&lt;/script&gt;&lt;img src=x onerror=&quot;alert(&#39;1&#39;)&quot;&gt; &amp; more'
  assert.is(html`<p title="${value}">${value}</p>`.toString(), `<p title="${escaped}">${escaped}</p>`)
})

test('nested markup and lists are inserted without escaping the markup, and null inserts nothing', () => {
  assert.is(html`${[html`<b>${1}</b>`, null, ['<', [html`<i></i>`]]]}`.toString(), '<b>1</b>&lt;<i></i>')
})

test('bidirectional, invisible and control characters become U+FFFD, except for line feeds and tabs', () => {
  assert.is(html`${'a\u202Eb\u200Bc\u0007d\u2028e\n\tf\r'}`.toString(), 'a\uFFFDb\uFFFDc\uFFFDd\uFFFDe\n\tf\uFFFD')
})

test('a value that contains a placeholder is not expanded again', () => {
  const file = { text: '<p><!-- a --></p><p><!-- b --></p>' }
  assert.is(fillHtmlTemplate(file, { a: '<!-- b --> $&', b: 1 }).toString(), '<p>&lt;!-- b --&gt; $&amp;</p><p>1</p>')
  assert.throws(() => fillHtmlTemplate(file, { a: 1 }), /<!-- b -->/)
})

test.run()
