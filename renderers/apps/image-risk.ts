/** Judges a change of an image by its tags, which follow no single scheme. */
import { parseImage, type ImageChange } from '../shared/model/application-updates.ts'

/** `breaking` is a new minor version below 1.0. `unknown` means that only one tag has a version, or the scheme changes. */
export type ImageRisk = 'downgrade' | 'major' | 'breaking' | 'replaced' | 'unknown'

/** One of the versions in a tag. "2.17.2-pg16-ls3" has three. */
interface Version {
  /** The letters before the numbers, except "v". */
  readonly label: string
  readonly numbers: readonly number[]
  /** The stage and its number. Absent for a release. */
  readonly prerelease?: readonly number[]
  /** A date or a build number, whose first part says nothing about compatibility. */
  readonly isSerial: boolean
  /** The second number has a leading zero, like the month in 26.01. */
  readonly hasMonth: boolean
}

/** Null for an ordinary update, and if neither tag has a version. */
export function findImageRisk({ from, to }: Pick<ImageChange, 'from' | 'to'>): ImageRisk | null {
  if (from === null) return null
  const [old, next] = [parseImage(from), parseImage(to)]
  // Images move between registries and owners.
  if (old.shortName !== next.shortName) return 'replaced'

  const [before, after] = [parseTag(old.tag), parseTag(next.tag)]
  const products = pairByLabel(before.products, after.products)
  if (products.length === 0 && before.products.length + after.products.length > 0) return 'unknown'
  const risks = products.map(([a, b], index) => compareVersions(a, b, index === 0))
  const risk = (['downgrade', 'major', 'breaking', 'unknown'] as const).find((each) => risks.includes(each))
  if (risk !== undefined) return risk

  // The builds of each version are counted anew.
  const order = [...products, ...pairByLabel(before.builds, after.builds)].map(([a, b]) => orderVersions(a, b))
  return (order.find((each) => each !== 0) ?? 0) > 0 ? 'downgrade' : null
}

function pairByLabel(old: readonly Version[], next: readonly Version[]): readonly (readonly [Version, Version])[] {
  const candidates = Map.groupBy(next, ({ label }) => label)
  return old.flatMap((version) => {
    const other = candidates.get(version.label)?.shift()
    return other === undefined ? [] : [[version, other] as const]
  })
}

function compareVersions(old: Version, next: Version, isMain: boolean): ImageRisk | null {
  if (old.isSerial !== next.isSerial) return 'unknown'
  const order = orderVersions(old, next)
  if (order > 0) return 'downgrade'
  if (order === 0 || old.isSerial) return null

  const [[major = 0, minor], [nextMajor, nextMinor]] = [old.numbers, next.numbers]
  const isNewYear = major >= 20 && nextMajor === major + 1 && next.hasMonth
  if (major !== nextMajor) return isNewYear ? null : 'major'
  return isMain && major === 0 && minor !== nextMinor ? 'breaking' : null
}

/** Positive if `a` is newer. 17 stands for any 17.x, so it is neither older nor newer than 17.6. */
function orderVersions(a: Version, b: Version): number {
  const release = [stages.length]
  return orderNumbers(a.numbers, b.numbers) || orderNumbers(a.prerelease ?? release, b.prerelease ?? release)
}

function orderNumbers(a: readonly number[], b: readonly number[]): number {
  return a.map((number, index) => number - (b[index] ?? number)).find((difference) => difference !== 0) ?? 0
}

const stages = ['dev', 'alpha', 'beta', 'pre', 'rc']
/** Commit hashes and architectures. */
const noise =
  /(?<=^|[-_.])(?:sha-\w+|g?(?=\d*[a-f])[\da-f]{7,}|amd64|arm(?:64|32)?(?:v\d)?|aarch64|x86[-_]64)(?=$|[-_.])/g
const dateWithHyphens = /(?<!\d)20\d\d(?:-\d\d){2}(?:t\d\d(?:-\d\d)*)?/
const versionPattern =
  /([a-z]*)(\d+(?:\.\d+)*)(?:(?:[-_.]?(dev|alpha|beta|pre|rc)(?:view)?(?![a-z])[-.]?|([ab])(?=\d))(\d*))?/g
const baseSystems = /^(?:alpine|debian|ubuntu|ubi|ls)$/

/** `products` are the versions of the software, the main one first. `builds` are revisions and base systems. */
function parseTag(tag: string): Record<'products' | 'builds', readonly Version[]> {
  const text = tag
    .toLowerCase()
    .replaceAll(noise, '')
    .replace(dateWithHyphens, (date) => date.replaceAll(/[-t]/g, '.'))
  const versions = [...text.matchAll(versionPattern)].map(toVersion)
  const software = versions.filter(({ label }) => !baseSystems.test(label))
  const main = software.find(({ label }) => label === '') ?? software[0]
  const bundled = software.filter(
    (each) => each !== main && each.label !== '' && (each.numbers.length > 1 || /^(?:pg|postgres)/.test(each.label)),
  )
  const products = main === undefined ? [] : [main, ...bundled]
  return { products, builds: versions.filter((each) => !products.includes(each)) }
}

function toVersion([, letters = '', digits = '', stage, letter, count]: RegExpExecArray): Version {
  const numbers = digits.split('.').map(Number)
  const name = stage ?? letter
  // A year alone names a release, as in 2022-latest.
  const isSerial = numbers[0]! >= 1000 && !/^20\d\d$/.test(digits)
  return {
    label: letters === 'v' ? '' : letters,
    numbers,
    isSerial,
    hasMonth: /^\d\d\.0[1-9]/.test(digits),
    ...(name !== undefined && { prerelease: [stages.findIndex((each) => each.startsWith(name)), Number(count)] }),
  }
}
