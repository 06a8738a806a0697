/** Helpers for YAML values that were parsed with their map order preserved. */

export type OrderedYamlMap = ReadonlyMap<unknown, unknown>

/** SOPS's names for key types other than age, as used in encrypted files and in .sops.yaml. */
export const nonAgeKeyTypes = ['pgp', 'kms', 'gcp_kms', 'hckms', 'azure_kv', 'hc_vault']

export function isOrderedYamlMap(value: unknown): value is OrderedYamlMap {
  return value instanceof Map
}

export function arrayOrEmpty(value: unknown): readonly unknown[] {
  return Array.isArray(value) ? value : []
}
