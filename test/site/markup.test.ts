import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { fillHtmlTemplate, html } from '../../scripts/lib/site/markup.ts'

test('a value is text, whatever is in it, between tags and in an attribute', () => {
  const hostile = `</script><img src=x onerror="alert('1')"> & more`
  const escaped = '&lt;/script&gt;&lt;img src=x onerror=&quot;alert(&#39;1&#39;)&quot;&gt; &amp; more'
  assert.is(html`<p title="${hostile}">${hostile}</p>`.toString(), `<p title="${escaped}">${escaped}</p>`)
})

test('markup, lists and nothing are put in as they are', () => {
  assert.is(html`${[html`<b>${1}</b>`, null, ['<', [html`<i></i>`]]]}`.toString(), '<b>1</b>&lt;<i></i>')
})

test('what turns the direction of reading, hides or controls is shown as a character that is not known; lines and tabs stay', () => {
  assert.is(html`${'a\u202Eb\u200Bc\u0007d\u2028e\n\tf\r'}`.toString(), 'a\uFFFDb\uFFFDc\uFFFDd\uFFFDe\n\tf\uFFFD')
})

test("a value cannot stand in another value's place", () => {
  const file = { text: '<p><!-- a --></p><p><!-- b --></p>' }
  assert.is(fillHtmlTemplate(file, { a: '<!-- b --> $&', b: 1 }).toString(), '<p>&lt;!-- b --&gt; $&amp;</p><p>1</p>')
  assert.throws(() => fillHtmlTemplate(file, { a: 1 }), /<!-- b -->/)
})

test.run()
