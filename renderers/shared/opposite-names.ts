/** Derives the names that would mean the opposite of a name. They are often only two letters away from it. */

const negations = 'anti dis disable dont in no non not skip un without'.split(' ')

const antonyms = `allow/deny before/after enable/disable encrypt/decrypt first/last import/export in/ex in/out min/max
  on/off private/public pull/push rd/wr read/write readonly/readwrite readonly/writable ro/rw start/stop up/down
  with/without`.split(/\s+/)

const replacements = negations.map((negation): readonly [from: string, to: string] => [negation, ''])
for (const pair of antonyms) {
  const [one = '', other = ''] = pair.split('/')
  replacements.push([one, other], [other, one])
}

/** In lower case and without separators, so that "read_only" equals "readOnly". */
export function flattenName(name: string): string {
  return splitWords(name).join('').toLowerCase()
}

/** Each result is flattened, and lacks one negation or has one antonym. Most are not words, and so match nothing. */
export function listOpposites(name: string): readonly string[] {
  const flat = flattenName(name)
  const opposites: string[] = []
  let start = 0
  for (const word of splitWords(name)) {
    for (const [from, to] of replacements)
      if (flat.startsWith(from, start)) opposites.push(flat.slice(0, start) + to + flat.slice(start + from.length))
    start += word.length
  }
  return opposites
}

function splitWords(name: string): readonly string[] {
  return name.split(/[-_./ ]|(?<=[a-z\d])(?=[A-Z])/)
}
