/**
 * Normalizers for files that are compared by meaning. Each returns the same string for equivalent texts, or null if it
 * cannot interpret the text.
 */
import { normalizeKeepalivedConf } from './normalize-keepalived.ts'
import { normalizeTincScript, normalizeTincConf } from './normalize-tinc.ts'

export const configNormalizers = {
  'keepalived.conf': normalizeKeepalivedConf,
  'tinc.conf': normalizeTincConf,
  'tinc-up': normalizeTincScript,
} as const

export type NormalizerName = keyof typeof configNormalizers
