/**
 * Normalizers for files that are compared by meaning. Each returns the same string for equivalent texts, or null if it
 * cannot interpret the text.
 */
import { normalizeKeepalivedConf } from './normalize-keepalived.ts'
import { normalizeTincUpDownScript, normalizeTincConf } from './tinc.ts'

export const configFileNormalizers = {
  'keepalived.conf': normalizeKeepalivedConf,
  'tinc.conf': normalizeTincConf,
  'tinc-up': normalizeTincUpDownScript,
} as const

export type ConfigFileNormalizerName = keyof typeof configFileNormalizers
