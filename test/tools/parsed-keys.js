// ssh2 gives Node.js a key as text for every signature, and to parse it takes several times as long as to sign. Tests log in thousands of times with few keys.
import crypto from 'node:crypto'

/** Has crypto.sign and crypto.verify parse each text once. Before ssh2 is loaded, which takes them at that moment. */
export function keepParsedKeys() {
  const { sign, verify, createPrivateKey, createPublicKey } = crypto
  Object.assign(crypto, { sign: parsingOnce(sign, createPrivateKey), verify: parsingOnce(verify, createPublicKey) })
}

/** @param {Function} use takes the key third @param {(text: string) => crypto.KeyObject} parse */
function parsingOnce(use, parse) {
  /** @type {Map<string, crypto.KeyObject>} */
  const known = new Map()
  return (
    /** @type {unknown} */ algorithm,
    /** @type {unknown} */ data,
    /** @type {unknown} */ key,
    /** @type {unknown[]} */ ...rest
  ) => {
    if (typeof key !== 'string') return use(algorithm, data, key, ...rest)
    if (!known.has(key)) known.set(key, parse(key))
    return use(algorithm, data, known.get(key), ...rest)
  }
}
