/** Every map of the schema either defines its names, or reports a name that refers to nothing. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { isRecord } from '../../renderers/shared/collections.ts'
import { listLabProblems } from '../renderers/small-lab.ts'
import { locateAllSettings } from './setting-cases.ts'
import { getLabValue, replaceLabValue } from './lab-files.ts'

/** The user chooses these names, or they refer to something outside the lab. */
const freeNames = [
  /^(acme\.dns\.NAME\.script|custom\.NAME)\.packages$/,
  /^acme\.(certificates|dns)$/,
  /^dnsmasq\.reservations$/,
  /^firewall\.(flows|forwards)$/,
  /^guests\..*\.\w*[oO]ptions$/,
  /^haproxy\.(backends|frontends|frontends\.NAME\.routes)$/,
  /^keepalived\.routers$/,
  /^lab\.notify$/,
  /^networks\.NAME\.virtual$/,
  /^prometheus\.targets$/,
  /^proxmox\.(antiAffinity|groups|ha\.placement|pools|realms|roles|storage|users\.NAME\.tokens)$/,
  /^slapd\.readers$/,
  /^ups\.options$/,
  /^wireguard\.peers$/,
  /^zerotier\.(access|users)$/,
]

let maps = 0
for (const {
  asked: { key, schema },
  set,
  path,
} of locateAllSettings()) {
  const forms = [schema, ...(schema.anyOf ?? []), ...(schema.oneOf ?? [])]
  if (!forms.some((form) => isRecord(form.additionalProperties)) || freeNames.some((free) => free.test(key))) continue
  maps += 1
  test(`${key} reports an unknown name`, () => {
    const value = getLabValue(set, path)!
    const map = isRecord(value) ? { ...value, stray: Object.values(value)[0]! } : { stray: value }
    const messages = listLabProblems(replaceLabValue(set, path, map)).map(({ message }) => message)
    assert.match(messages.join('\n'), 'stray')
  })
}
assert.ok(maps >= 10, `the search of the schema finds only ${maps} maps`)

test.run()
