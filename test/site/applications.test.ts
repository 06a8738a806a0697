import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { generateDocsSitePages } from '../../scripts/lib/site/generate-pages.ts'
import { appLabFiles, shopCompose, withoutShop } from '../deployment/labs/app-lab.ts'
import { buildSiteInput } from './sized-lab.ts'

function generate(changes: Readonly<Record<string, string | null>>) {
  const files = Object.entries({ ...appLabFiles, ...changes })
  const sources = files.flatMap(([path, text]) => (text === null ? [] : { path, text }))
  return new Map(generateDocsSitePages(buildSiteInput(sources)).map(({ file, text }) => [file, text]))
}

test('the site lists applications with their hosts, images and ports', () => {
  const compose = shopCompose.replace("'8080:80'", "'8080:80', '[::1]:6000-6001:6000-6001/udp'")
  const pages = generate({ 'apps/shop/compose.yaml': compose })
  const readText = (file: string) => pages.get(file)?.replaceAll(/(?:<[^>]*>|\s|,)+/g, ' ') ?? ''
  for (const file of ['applications.html', 'host-docker.html', 'search.html'])
    assert.match(readText(file), 'docker shop/db:1.0 shop/web:1.0 8080/tcp [::1]:6000-6001/udp', file)
})

test('a lab without applications has no page for them', () => {
  const pages = generate(withoutShop)
  assert.not([...pages].some((page) => page.join().includes('applications.html')))
})

test.run()
