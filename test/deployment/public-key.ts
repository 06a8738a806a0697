/** Returns a public key in SSH wire format: the type, followed by arbitrary bytes. */
export function fakePublicKeyBlob(rest: string, type = 'ssh-ed25519'): Buffer {
  const length = Buffer.alloc(4)
  length.writeUInt32BE(type.length)
  return Buffer.concat([length, Buffer.from(type), Buffer.from(rest)])
}
