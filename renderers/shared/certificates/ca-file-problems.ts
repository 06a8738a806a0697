import { errorFinding, type Finding, type Lab, type LabPath } from '../../renderer.ts'

/** Checks that a file in lab/files/ has certificates and no private key. */
export function validateCaFile({ files }: Lab, caFile: string | undefined, at: LabPath): readonly Finding[] {
  if (caFile === undefined) return []
  const help = `save the authority's root certificate, and nothing else, in PEM format as lab/files/${caFile}`
  if (!Object.hasOwn(files, caFile))
    return [errorFinding('source-missing', at, `there is no lab/files/${caFile}`, help)]
  const text = files[caFile] ?? ''
  if (text.includes('PRIVATE KEY-----'))
    return [errorFinding('ca-file-invalid', at, `lab/files/${caFile} contains a private key`, help)]
  if (!text.includes('-----BEGIN CERTIFICATE-----'))
    return [errorFinding('ca-file-invalid', at, `lab/files/${caFile} contains no certificate in PEM format`, help)]
  return []
}
